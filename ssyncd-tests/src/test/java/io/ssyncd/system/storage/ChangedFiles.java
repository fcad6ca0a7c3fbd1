package io.ssyncd.system.storage;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** Watches which files a starting member changes, so that a test can kill it between two steps. */
final class ChangedFiles implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  private final WatchService watcher = FileSystems.getDefault().newWatchService();
  private final Set<Path> changed = new LinkedHashSet<>();

  /** Watches the directories and their present subdirectories. */
  ChangedFiles(List<Path> roots) throws IOException {
    for (Path root : roots) {
      try (Stream<Path> paths = Files.walk(root)) {
        for (Path directory : paths.filter(Files::isDirectory).toList()) {
          directory.register(watcher, ENTRY_CREATE, ENTRY_MODIFY, ENTRY_DELETE);
        }
      }
    }
  }

  /**
   * Returns true as soon as {@code count} different files have changed, or false if {@code ended}
   * holds before that.
   */
  boolean await(int count, BooleanSupplier ended) throws InterruptedException {
    long deadline = System.nanoTime() + TIMEOUT.toNanos();
    while (changed.size() < count) {
      WatchKey key = watcher.poll(20, TimeUnit.MILLISECONDS);
      if (key != null) {
        for (WatchEvent<?> event : key.pollEvents()) {
          if (event.context() instanceof Path name) {
            changed.add(((Path) key.watchable()).resolve(name));
          }
        }
        key.reset();
      } else if (ended.getAsBoolean()) {
        return false;
      }
      if (System.nanoTime() - deadline > 0) {
        throw new AssertionError("Fewer than " + count + " files have changed: " + changed);
      }
    }
    return true;
  }

  @Override
  public String toString() {
    return changed.toString();
  }

  @Override
  public void close() throws IOException {
    watcher.close();
  }
}
