package io.ssyncd.log.file;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;

/**
 * Replaces a file by writing a temporary file and renaming it, so that a reader sees either the old
 * or the new content. The temporary file must be in the same directory, and it is left behind after
 * a failure. Callers must not write the same file concurrently.
 */
public final class AtomicFile {
  /**
   * Selects which fsync calls a file replacement makes, and therefore what the file can contain
   * after a power failure.
   */
  public enum FsyncMode {
    /** Nothing is synced. After a power failure the file may be old, empty or incomplete. */
    NONE,
    /**
     * The content is synced before the rename. After a power failure the file is complete, but may
     * still have its old content.
     */
    CONTENT,
    /**
     * The content is synced before the rename, and the directory after it. The new content is
     * therefore durable when the call returns.
     */
    CONTENT_AND_DIRECTORY
  }

  /** Runs when the temporary file is complete. An exception leaves the old file in place. */
  @FunctionalInterface
  public interface BeforeRenameHook {
    void run() throws IOException;
  }

  /** Writes a file's content to an unbuffered stream, which it must not close. */
  @FunctionalInterface
  public interface Content {
    void writeTo(OutputStream to) throws IOException;
  }

  private AtomicFile() {}

  /**
   * Replaces or creates {@code file}. A leftover temporary file is overwritten, and a new one gets
   * mode 0600.
   */
  public static void replace(Path file, Path temporary, byte[] content, FsyncMode sync)
      throws IOException {
    replace(file, temporary, content, sync, () -> {});
  }

  /**
   * Replaces or creates {@code file} by writing and renaming {@code temporary}. Runs {@code
   * beforeRename} once the temporary file is complete. A leftover temporary file is overwritten,
   * and a new one gets mode 0600.
   */
  public static void replace(
      Path file, Path temporary, byte[] content, FsyncMode sync, BeforeRenameHook beforeRename)
      throws IOException {
    replace(file, temporary, to -> to.write(content), sync, beforeRename);
  }

  /** Like the other variants, for content that is too large for memory. */
  public static void replace(
      Path file, Path temporary, Content content, FsyncMode sync, BeforeRenameHook beforeRename)
      throws IOException {
    try (FileChannel channel = OwnFiles.create(temporary)) {
      content.writeTo(Channels.newOutputStream(channel));
      if (sync != FsyncMode.NONE) {
        channel.force(true);
      }
    }
    beforeRename.run();
    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    if (sync == FsyncMode.CONTENT_AND_DIRECTORY) {
      syncDirectory(Objects.requireNonNull(file.toAbsolutePath().getParent()));
    }
  }

  /** Syncs a directory, so that file creations, renames and deletions survive a power failure. */
  public static void syncDirectory(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  /**
   * Atomically replaces or creates {@code file} with the given permissions, without an fsync. This
   * method works even if the calling thread has been interrupted.
   *
   * <p>The call fails if {@code temporary} already exists. Reusing that path would be unsafe: a
   * leftover file would keep its own permissions, and a symbolic link would redirect the write.
   *
   * @param permissions such as {@code rw-r--r--}; the umask applies
   */
  public static void replaceWithPermissions(
      Path file, Path temporary, byte[] content, String permissions) throws IOException {
    Files.createFile(
        temporary,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions)));
    // Without this option, the empty file would be truncated first.
    Files.write(temporary, content, StandardOpenOption.WRITE);
    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
  }
}
