package io.ssyncd.files.tree;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import jnr.ffi.types.size_t;
import jnr.ffi.types.ssize_t;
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
  private static final int AT_FDCWD = -100;
  private static final int ENODATA = 61;
  private static final int EOPNOTSUPP = 95;
  private static final int XATTR_SIZE_MAX = 65_536;

  /** The functions of libc that are needed. Public, for jnr-ffi makes a class of it. */
  public interface LibC {
    /** {@code man 2 open}. */
    int open(String path, int flags);

    /** {@code man 2 openat}; the path ends with a zero byte. */
    int openat(int directory, byte[] path, int flags);

    /** {@code man 2 lgetxattr}. */
    @ssize_t
    long lgetxattr(byte[] path, String name, byte[] value, @size_t long size);

    /** {@code man 2 lsetxattr}. */
    int lsetxattr(byte[] path, String name, byte[] value, @size_t long size, int flags);

    /** {@code man 2 lremovexattr}. */
    int lremovexattr(byte[] path, String name);

    /** {@code man 2 geteuid}. */
    int geteuid();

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
          "Cannot detect whether {} is open for writing ({}), so partly written files may be"
              + " published. Detection needs CAP_LEASE and a local file system.",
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
        throw new IOException("cannot flush " + file + " to disk: " + text(error()));
      }
    } finally {
      LIBC.close(fd);
    }
  }

  /** An open directory. Renames and links cannot redirect its {@link #path}. */
  record Directory(int fd) implements AutoCloseable {
    Path path() {
      return Path.of("/proc/self/fd/" + fd + "/.");
    }

    @Override
    public void close() {
      LIBC.close(fd);
    }
  }

  /** Opens {@code root} or a directory below it, and follows no link in {@code path}. */
  static Directory openDirectory(Path root, String path) throws IOException {
    // O_NONBLOCK keeps a pipe in a directory's place from blocking; using it then fails.
    int flags = OpenFlags.O_CLOEXEC.intValue() | OpenFlags.O_NONBLOCK.intValue();
    Directory at = openAt(AT_FDCWD, root.toString(), flags);
    for (String name : path.isEmpty() ? new String[0] : path.split("/", -1)) {
      try (Directory parent = at) {
        at = openAt(parent.fd(), name, flags | OpenFlags.O_NOFOLLOW.intValue());
      }
    }
    return at;
  }

  private static Directory openAt(int parent, String name, int flags) throws IOException {
    int fd = LIBC.openat(parent, bytes(name), flags);
    if (fd < 0) {
      throw failure("open", name);
    }
    return new Directory(fd);
  }

  /** Returns an extended attribute, or no bytes if it or the file is absent. Follows no link. */
  static byte[] attribute(Path file, String name) throws IOException {
    byte[] path = bytes(file.toString());
    byte[] value = new byte[0];
    long size = LIBC.lgetxattr(path, name, value, 0);
    if (size > 0) {
      value = new byte[XATTR_SIZE_MAX];
      size = LIBC.lgetxattr(path, name, value, value.length);
    }
    if (size < 0 && !isAttributeAbsent()) {
      throw failure("read " + name + " of", file.toString());
    }
    return Arrays.copyOf(value, (int) Math.max(size, 0));
  }

  static void setAttribute(Path file, String name, byte[] value) throws IOException {
    if (LIBC.lsetxattr(bytes(file.toString()), name, value, value.length, 0) < 0) {
      throw failure("set " + name + " of", file.toString());
    }
  }

  /** Removes an extended attribute if the file has it. */
  static void removeAttribute(Path file, String name) throws IOException {
    if (attribute(file, name).length > 0
        && LIBC.lremovexattr(bytes(file.toString()), name) < 0
        && !isAttributeAbsent()) {
      throw failure("remove " + name + " of", file.toString());
    }
  }

  private static boolean isAttributeAbsent() {
    return error() == ENODATA || error() == EOPNOTSUPP || error() == Errno.ENOENT.intValue();
  }

  static int effectiveUid() {
    return LIBC.geteuid();
  }

  private static byte[] bytes(String path) {
    return (path + '\0').getBytes(FileNames.CHARSET);
  }

  private static IOException failure(String action, String file) {
    int error = error();
    return error == Errno.ENOENT.intValue() || error == Errno.ENOTDIR.intValue()
        ? new NoSuchFileException(file)
        : new IOException("cannot " + action + " " + file + ": " + text(error));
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
