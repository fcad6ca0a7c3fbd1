package io.ssyncd.log.io;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.AccessMode;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Recognises disk errors and file system errors. A retry can succeed after such an error. A wrong
 * path, missing permissions and corrupt file contents do not count as such errors.
 *
 * <p>Java does not expose {@code errno}, and the C library's error messages depend on the locale.
 * This class therefore relies on an exception's type and origin, instead of its message, where
 * possible.
 */
public final class DiskErrors {
  /** Limits the walk along an exception's cause chain, which can contain a cycle. */
  private static final int MAX_CAUSES = 32;

  /**
   * The operating system's messages for path errors that have no dedicated Java exception class.
   */
  private static final List<String> WRONG_PATH_MESSAGES =
      List.of(
          "Is a directory",
          "Not a directory",
          "Too many levels of symbolic links",
          "File name too long",
          "Operation not permitted");

  private DiskErrors() {}

  /** Returns whether the exception or one of its causes is a disk error. */
  public static boolean isCausedByDiskError(@Nullable Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .limit(MAX_CAUSES)
        .anyMatch(DiskErrors::isDiskError);
  }

  private static boolean isDiskError(Throwable error) {
    String message = String.valueOf(error.getMessage());
    if (error instanceof FileNotFoundException) {
      // java.io throws FileNotFoundException for every failure of open(2), so only the message
      // identifies a disk error.
      return message.endsWith("(Input/output error)");
    }
    boolean fromSystemCall =
        error.getClass() == FileSystemException.class
            || (error.getClass() == IOException.class && isThrownByNativeCode(error));
    return fromSystemCall && WRONG_PATH_MESSAGES.stream().noneMatch(message::contains);
  }

  private static boolean isThrownByNativeCode(Throwable error) {
    StackTraceElement[] stack = error.getStackTrace();
    return stack.length > 0 && stack[0].isNativeMethod();
  }

  /**
   * Returns whether the file exists and allows the given access. Unlike {@code Files.exists} and
   * {@code Files.isWritable}, this method does not hide a disk error by returning false.
   *
   * @throws IOException after a disk error, or for write access to a read-only file system
   */
  public static boolean isAccessible(Path file, AccessMode... modes) throws IOException {
    try {
      file.getFileSystem().provider().checkAccess(file, modes);
      return true;
    } catch (IOException e) {
      if (isCausedByDiskError(e)) {
        throw e;
      }
      return false;
    }
  }
}
