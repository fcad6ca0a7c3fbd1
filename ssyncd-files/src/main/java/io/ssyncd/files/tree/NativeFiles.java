package io.ssyncd.files.tree;

import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import jnr.ffi.types.size_t;
import jnr.ffi.types.ssize_t;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * File operations that Java lacks, called through libc. The constants are valid for Linux on every
 * architecture except Alpha, MIPS and SPARC.
 */
public final class NativeFiles {
  private static final Logger log = LoggerFactory.getLogger(NativeFiles.class);

  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int F_RDLCK = 0;
  private static final int F_UNLCK = 2;
  private static final int SIGURG = 23;
  static final int AT_FDCWD = -100;
  private static final int ENODATA = 61;
  private static final int EOPNOTSUPP = 95;
  private static final int XATTR_SIZE_MAX = 65_536;

  /** Exceeds the size of {@code struct passwd} and {@code struct group}. */
  private static final int ACCOUNT_STRUCT_BYTES = 128;

  /** Must hold the names of all members of a group. */
  private static final int ACCOUNT_BUFFER_BYTES = 1 << 20;

  /**
   * The libc functions that this class calls. The interface is public because jnr-ffi generates an
   * implementation.
   */
  public interface LibC {
    int open(String path, int flags);

    /** The path must end with a zero byte. */
    int openat(int directory, byte[] path, int flags);

    @ssize_t
    long lgetxattr(byte[] path, String name, byte[] value, @size_t long size);

    int lsetxattr(byte[] path, String name, byte[] value, @size_t long size, int flags);

    int lremovexattr(byte[] path, String name);

    int geteuid();

    int getpwuid_r(int id, Pointer entry, Pointer buffer, @size_t long size, Pointer result);

    int getgrgid_r(int id, Pointer entry, Pointer buffer, @size_t long size, Pointer result);

    /**
     * Calls fcntl(2). The argument is a {@code long} because the kernel reads a full machine word.
     */
    int fcntl(int fd, int command, long argument);

    int syncfs(int fd);

    /** The call always succeeds. */
    int sched_yield();

    int close(int fd);
  }

  private static final LibC LIBC = LibraryLoader.create(LibC.class).load("c");
  private static final Runtime RUNTIME = Runtime.getRuntime(LIBC);
  private static final AtomicBoolean LEASE_WARNING_LOGGED = new AtomicBoolean();

  private NativeFiles() {}

  /**
   * Returns whether any process has the file open for writing. The test requests a read lease
   * (F_SETLEASE), which the kernel refuses while the file has a writer. If leases are unavailable,
   * logs one warning and returns false.
   */
  static boolean isBeingWritten(Path file) {
    int flags = OpenFlags.O_NOFOLLOW.intValue() | OpenFlags.O_NONBLOCK.intValue();
    int fd = LIBC.open(file.toString(), flags | OpenFlags.O_CLOEXEC.intValue());
    if (fd < 0) {
      return warnOnceThatWriterDetectionFailed(file);
    }
    try {
      return isBeingWritten(fd, file);
    } finally {
      LIBC.close(fd);
    }
  }

  /**
   * Like {@link #isBeingWritten(Path)}, for a descriptor that is open only for reading.
   *
   * @param file names the file in the warning
   */
  public static boolean isBeingWritten(int fd, Path file) {
    // Change the signal that the kernel sends if another process opens the file for writing while
    // this process holds the read lease. The default signal, SIGIO, would kill the daemon,
    // whereas SIGURG is ignored.
    if (LIBC.fcntl(fd, F_SETSIG, SIGURG) < 0) {
      return warnOnceThatWriterDetectionFailed(file);
    }
    if (LIBC.fcntl(fd, F_SETLEASE, F_RDLCK) < 0) {
      return lastErrno() == Errno.EAGAIN.intValue() || warnOnceThatWriterDetectionFailed(file);
    }
    LIBC.fcntl(fd, F_SETLEASE, F_UNLCK);
    return false;
  }

  /**
   * Returns whether a test for writers has failed, so that partly written files may be published.
   */
  public static boolean hasWriterDetectionFailed() {
    return LEASE_WARNING_LOGGED.get();
  }

  private static boolean warnOnceThatWriterDetectionFailed(Path file) {
    int error = lastErrno();
    if (error != Errno.ENOENT.intValue() && !LEASE_WARNING_LOGGED.getAndSet(true)) {
      log.warn(
          "Cannot detect whether {} is open for writing ({}), so partly written files may be"
              + " published. Detection needs CAP_LEASE and a local file system.",
          file,
          describeErrno(error));
    }
    return false;
  }

  /** Flushes all pending writes of the file system that contains the given path. */
  public static void syncFileSystem(Path file) throws IOException {
    int fd = LIBC.open(file.toString(), OpenFlags.O_CLOEXEC.intValue());
    if (fd < 0) {
      throw new IOException(file + " cannot be opened: " + describeErrno(lastErrno()));
    }
    try {
      if (LIBC.syncfs(fd) < 0) {
        throw new IOException("cannot flush " + file + " to disk: " + describeErrno(lastErrno()));
      }
    } finally {
      LIBC.close(fd);
    }
  }

  /**
   * An open directory. Its {@link #path} goes through {@code /proc/self/fd}, so it refers to the
   * same directory even if that directory is renamed or replaced by a symbolic link.
   */
  record Directory(int fd) implements AutoCloseable {
    Path path() {
      return Path.of("/proc/self/fd/" + fd + "/.");
    }

    @Override
    public void close() {
      LIBC.close(fd);
    }
  }

  /**
   * Opens {@code root} or a directory below it, without following symbolic links in {@code path}.
   */
  static Directory openDirectory(Path root, String path) throws IOException {
    // Use O_NONBLOCK so that open() does not hang if someone has replaced the directory with a
    // named pipe. Later operations on such a descriptor fail instead.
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
    int fd = LIBC.openat(parent, toCString(name), flags);
    if (fd < 0) {
      throw exceptionFromErrno("open", name);
    }
    return new Directory(fd);
  }

  /**
   * Returns an extended attribute, or an empty array if the attribute or the file does not exist.
   * Does not follow symbolic links.
   */
  static byte[] getExtendedAttribute(Path file, String name) throws IOException {
    byte[] path = toCString(file.toString());
    byte[] value = new byte[0];
    long size = LIBC.lgetxattr(path, name, value, 0);
    if (size > 0) {
      value = new byte[XATTR_SIZE_MAX];
      size = LIBC.lgetxattr(path, name, value, value.length);
    }
    if (size < 0 && !errnoIndicatesMissingAttribute()) {
      throw exceptionFromErrno("read " + name + " of", file.toString());
    }
    return Arrays.copyOf(value, (int) Math.max(size, 0));
  }

  static void setExtendedAttribute(Path file, String name, byte[] value) throws IOException {
    if (LIBC.lsetxattr(toCString(file.toString()), name, value, value.length, 0) < 0) {
      throw exceptionFromErrno("set " + name + " of", file.toString());
    }
  }

  /** Removes an extended attribute if the file has it. */
  static void removeExtendedAttribute(Path file, String name) throws IOException {
    if (getExtendedAttribute(file, name).length > 0
        && LIBC.lremovexattr(toCString(file.toString()), name) < 0
        && !errnoIndicatesMissingAttribute()) {
      throw exceptionFromErrno("remove " + name + " of", file.toString());
    }
  }

  private static boolean errnoIndicatesMissingAttribute() {
    return lastErrno() == ENODATA
        || lastErrno() == EOPNOTSUPP
        || lastErrno() == Errno.ENOENT.intValue();
  }

  /** Returns the name of a user or group, or its number if it has none. */
  static String accountName(int id, boolean isGroup) throws IOException {
    Pointer entry = Memory.allocateDirect(RUNTIME, ACCOUNT_STRUCT_BYTES);
    Pointer buffer = Memory.allocateDirect(RUNTIME, ACCOUNT_BUFFER_BYTES);
    Pointer result = Memory.allocateDirect(RUNTIME, Long.BYTES, /* clear= */ true);
    try {
      int error =
          isGroup
              ? LIBC.getgrgid_r(id, entry, buffer, ACCOUNT_BUFFER_BYTES, result)
              : LIBC.getpwuid_r(id, entry, buffer, ACCOUNT_BUFFER_BYTES, result);
      if (error != 0 && error != Errno.ENOENT.intValue()) {
        throw new IOException("cannot look up the account " + id + ": " + describeErrno(error));
      }
      // Both structures begin with the name.
      return result.getAddress(0) == 0
          ? Integer.toUnsignedString(id)
          : entry.getPointer(0).getString(0);
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  public static int effectiveUid() {
    return LIBC.geteuid();
  }

  static byte[] toCString(String path) {
    return (path + '\0').getBytes(FileNameEncoding.CHARSET);
  }

  private static IOException exceptionFromErrno(String action, String file) {
    int error = lastErrno();
    return error == Errno.ENOENT.intValue() || error == Errno.ENOTDIR.intValue()
        ? new NoSuchFileException(file)
        : new IOException("cannot " + action + " " + file + ": " + describeErrno(error));
  }

  /**
   * Yields the CPU through libc. {@link Thread#yield} is avoided because Java 17 cannot start a
   * garbage collection during that call.
   */
  static void yieldCpu() {
    LIBC.sched_yield();
  }

  private static int lastErrno() {
    return LastError.getLastError(RUNTIME);
  }

  private static String describeErrno(int error) {
    return Errno.valueOf(error).description();
  }
}
