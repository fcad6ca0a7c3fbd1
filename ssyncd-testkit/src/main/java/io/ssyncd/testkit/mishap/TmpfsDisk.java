package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A tmpfs that can be filled without affecting the rest of the machine. */
public final class TmpfsDisk implements AutoCloseable {
  private static final long SLACK_BYTES = 64 * 1024;

  private final Path path;
  private final long bytes;

  public TmpfsDisk(Path path, long bytes) throws IOException {
    this.path = Files.createDirectories(path);
    this.bytes = bytes;
    ExternalCommand.run(
            List.of(
                "mount", "-t", "tmpfs", "-o", "mode=755,size=" + bytes, "tmpfs", path.toString()))
        .assertSuccess();
  }

  Path path() {
    return path;
  }

  /**
   * Fills the file system completely. The file system is shrunk first, so that little data has to
   * be written.
   */
  public void useUpAllFreeSpace() throws IOException, InterruptedException {
    FileStore store = Files.getFileStore(path);
    // Retry the resize, because it fails if the daemon has written more data since the used space
    // was read.
    if (!ConditionPoller.until(
        Duration.ofSeconds(10),
        () ->
            resize(store.getTotalSpace() - store.getUnallocatedSpace() + SLACK_BYTES).exitCode()
                == 0)) {
      throw new IOException("The file system at " + path + " could not be shrunk.");
    }
    // Ignore the exit code, because dd fails as intended when no space is left.
    ExternalCommand.ExitCodeAndOutput unused =
        ExternalCommand.run(List.of("dd", "if=/dev/zero", "bs=4096", "of=" + fillerFile()));
  }

  /**
   * Makes free space available again after {@link #useUpAllFreeSpace}, by restoring the original
   * size and deleting the filler file.
   */
  public void restoreFreeSpace() throws IOException {
    resize(bytes).assertSuccess();
    Files.deleteIfExists(fillerFile());
  }

  void deleteAllFiles() {
    ExternalCommand.run(List.of("find", path.toString(), "-mindepth", "1", "-delete"))
        .assertSuccess();
  }

  private Path fillerFile() {
    return path.resolve("filler");
  }

  private ExternalCommand.ExitCodeAndOutput resize(long size) {
    return ExternalCommand.run(List.of("mount", "-o", "remount,size=" + size, path.toString()));
  }

  @Override
  public void close() {
    ExternalCommand.run(List.of("umount", "--lazy", path.toString())).assertSuccess();
  }
}
