package io.ssyncd.files.tree;

import static io.ssyncd.files.tree.NativeFiles.AT_FDCWD;
import static io.ssyncd.files.tree.NativeFiles.toCString;

import java.io.IOException;
import java.nio.file.Path;
import jnr.constants.platform.Errno;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Atomically swaps a new file with an existing one, using renameat2(2). Unlike a plain rename, this
 * keeps the old file, so that the caller can inspect it.
 */
public final class AtomicFileExchange {
  private static final Logger log = LoggerFactory.getLogger(AtomicFileExchange.class);

  public static final int RENAME_NOREPLACE = 1;
  public static final int RENAME_EXCHANGE = 2;

  /**
   * The maximum number of attempts to put a file in place. Each attempt tries two renames:
   * RENAME_EXCHANGE, which needs an existing target, and RENAME_NOREPLACE, which needs a missing
   * target. Both can fail if another program creates or deletes the target between the two calls.
   */
  private static final int MAX_ATTEMPTS = 10;

  /** The libc binding. It is public because jnr-ffi generates an implementation. */
  public interface LibC {
    /** Calls renameat2(2). Both paths must end with a zero byte. */
    int renameat2(int fromDirectory, byte[] from, int toDirectory, byte[] to, int flags);
  }

  private static final LibC LIBC = LibraryLoader.create(LibC.class).load("c");

  private AtomicFileExchange() {}

  /**
   * Renames {@code source} to {@code target} atomically. If the target existed, it is at {@code
   * source} afterwards.
   *
   * @return false if nothing changed, because the file system or libc lacks the operation
   */
  static boolean tryExchange(Path source, Path target) throws IOException {
    for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      int error = rename(source, target, RENAME_EXCHANGE);
      if (error == Errno.ENOENT.intValue()) {
        error = rename(source, target, RENAME_NOREPLACE);
      }
      if (error == 0) {
        return true;
      }
      if (error != Errno.EEXIST.intValue()) {
        // Only log this error. The caller falls back to a plain rename, which fails visibly if the
        // problem persists.
        log.debug("Cannot replace {} with an atomic exchange: {}", target, Errno.valueOf(error));
        return false;
      }
    }
    throw new IOException(
        target.getFileName()
            + " cannot be replaced, because another program keeps creating and deleting it");
  }

  private static int rename(Path from, Path to, int flags) {
    return rename(AT_FDCWD, toCString(from.toString()), AT_FDCWD, toCString(to.toString()), flags);
  }

  /**
   * Calls renameat2(2), and returns 0 or the error number. Both names must end with a zero byte.
   */
  public static int rename(int fromDirectory, byte[] from, int toDirectory, byte[] to, int flags) {
    try {
      return LIBC.renameat2(fromDirectory, from, toDirectory, to, flags) == 0
          ? 0
          : LastError.getLastError(Runtime.getRuntime(LIBC));
    } catch (UnsatisfiedLinkError e) {
      return Errno.ENOSYS.intValue();
    }
  }
}
