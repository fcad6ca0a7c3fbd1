package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What Java has no call for. Numbers are those of Linux on every architecture but Alpha, MIPS and
 * SPARC.
 */
final class NativeFiles {
  private static final Logger log = LoggerFactory.getLogger(NativeFiles.class);

  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int F_RDLCK = 0;
  private static final int F_UNLCK = 2;
  private static final int SIGURG = 23;

  /** The functions of libc that are needed. Public, for jnr-ffi makes a class of it. */
  public interface LibC {
    /** {@code man 2 open}. */
    int open(String path, int flags);

    /** {@code man 2 fcntl}; the kernel reads a whole word as the argument. */
    int fcntl(int fd, int command, long argument);

    /** {@code man 2 syncfs}. */
    int syncfs(int fd);

    /** {@code man 2 sched_yield}; it always succeeds. */
    int sched_yield();

    /** {@code man 2 close}. */
    int close(int fd);
  }

  private static final LibC LIBC = LibraryLoader.create(LibC.class).load("c");
  private static final Runtime RUNTIME = Runtime.getRuntime(LIBC);
  private static final AtomicBoolean SAID = new AtomicBoolean();

  private NativeFiles() {}

  /**
   * Whether anybody has a file open for writing: then there is no read lease on it. Where that
   * cannot be told, which is said once, nobody has.
   */
  static boolean isBeingWritten(Path file) {
    int flags = OpenFlags.O_NOFOLLOW.intValue() | OpenFlags.O_NONBLOCK.intValue();
    int fd = LIBC.open(file.toString(), flags | OpenFlags.O_CLOEXEC.intValue());
    if (fd < 0) {
      return unknown(file);
    }
    try {
      // Who opens the file for writing in this moment waits for the lease's end, and the holder is
      // sent a signal: SIGIO would end this process, SIGURG is ignored.
      if (LIBC.fcntl(fd, F_SETSIG, SIGURG) < 0) {
        return unknown(file);
      }
      if (LIBC.fcntl(fd, F_SETLEASE, F_RDLCK) < 0) {
        return error() == Errno.EAGAIN.intValue() || unknown(file);
      }
      LIBC.fcntl(fd, F_SETLEASE, F_UNLCK);
      return false;
    } finally {
      LIBC.close(fd);
    }
  }

  private static boolean unknown(Path file) {
    int error = error();
    if (error != Errno.ENOENT.intValue() && !SAID.getAndSet(true)) {
      log.warn(
          "{}: whether somebody writes to it cannot be told ({}), so half-written files may be"
              + " taken; that needs CAP_LEASE, and a local disk",
          file,
          text(error));
    }
    return false;
  }

  /** Has all on disk that was written to the file system that a file or directory is in. */
  static void sync(Path file) throws IOException {
    int fd = LIBC.open(file.toString(), OpenFlags.O_CLOEXEC.intValue());
    if (fd < 0) {
      throw new IOException(file + " cannot be opened: " + text(error()));
    }
    try {
      if (LIBC.syncfs(fd) < 0) {
        throw new IOException("the disk of " + file + " fails: " + text(error()));
      }
    } finally {
      LIBC.close(fd);
    }
  }

  /** As {@link Thread#yield}, during which Java 17 cannot begin a garbage collection. */
  static void yieldProcessor() {
    LIBC.sched_yield();
  }

  private static int error() {
    return LastError.getLastError(RUNTIME);
  }

  private static String text(int error) {
    return Errno.valueOf(error).description();
  }
}
