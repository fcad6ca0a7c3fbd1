package io.ssyncd.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One lsyncd that copies member 0's changes to the other two trees after a delay of 1 s. It runs
 * rsync locally, so it pays for neither a network nor encryption.
 */
final class LsyncdReplicator implements DirectoryReplicator {
  private final Path config;
  private @Nullable MeasuredProcess process;

  LsyncdReplicator(Path directory, DirectoryTrees trees) throws IOException {
    config = Files.createDirectories(directory).resolve("lsyncd.lua");
    Files.writeString(
        config,
        """
        settings { nodaemon = true }
        for _, target in ipairs { "%s", "%s" } do
          sync {
            default.rsync, source = "%s", target = target, delay = 1,
            exclude = { "/.ssyncd" }, rsync = { archive = true },
          }
        end
        """
            .formatted(trees.root(1), trees.root(2), trees.root(0)));
  }

  @Override
  public int writers() {
    return 1;
  }

  @Override
  public void start(int member) throws IOException {
    process =
        new MeasuredProcess(
            List.of("lsyncd", config.toString()), config.resolveSibling("lsyncd.log"));
  }

  @Override
  public void stop(int member) {
    Objects.requireNonNull(process).terminate();
  }

  @Override
  public long pid(int member) throws IOException {
    MeasuredProcess started = Objects.requireNonNull(process);
    started.requireAlive();
    return started.pid();
  }

  @Override
  public boolean isBusy() throws IOException {
    return ProcessHandle.of(pid(0)).orElseThrow().children().findAny().isPresent();
  }

  @Override
  public void close() {
    if (process != null) {
      process.close();
    }
  }
}
