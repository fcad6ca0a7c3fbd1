package io.ssyncd.directories.disk;

import static io.ssyncd.directories.disk.SystemCalls.LIBC;

import io.ssyncd.directories.RawPaths;
import io.ssyncd.files.tree.AtomicFileExchange;
import io.ssyncd.files.tree.NativeFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import jnr.constants.platform.Errno;
import jnr.constants.platform.OpenFlags;
import org.jspecify.annotations.Nullable;

/**
 * An open file or directory. Methods that take a name act on one entry of this directory, and never
 * follow a symbolic link. Names are raw, as in {@link RawPaths}. Exceptions name no file. Not
 * thread-safe.
 */
public final class Descriptor implements AutoCloseable {
  private static final int AT_FDCWD = -100;
  private static final int AT_SYMLINK_NOFOLLOW = 0x100;
  private static final int AT_REMOVEDIR = 0x200;
  private static final int AT_NO_AUTOMOUNT = 0x800;
  private static final int AT_EMPTY_PATH = 0x1000;
  private static final int STATX_BASIC_STATS = 0x7FF;
  private static final long FS_IOC_FIEMAP = 0xC020660BL;
  private static final int FIEMAP_EXTENT_SHARED = 0x2000;
  private static final long UTIME_OMIT = (1L << 30) - 2;

  /** O_NONBLOCK keeps the call from hanging if an uploader has put a named pipe in place. */
  private static final int OPEN = OpenFlags.O_CLOEXEC.intValue() | OpenFlags.O_NONBLOCK.intValue();

  private static final int NO_FOLLOW = OPEN | OpenFlags.O_NOFOLLOW.intValue();
  private static final int DIRECTORY = OpenFlags.O_DIRECTORY.intValue();
  private static final int WRITE =
      NO_FOLLOW | OpenFlags.O_RDWR.intValue() | OpenFlags.O_CREAT.intValue();
  private static final int ENOENT = Errno.ENOENT.intValue();
  private static final int ENODATA = Errno.ENODATA.intValue();
  private static final int EEXIST = Errno.EEXIST.intValue();

  private int fd;

  /** Receives the names in a directory. */
  public interface NameConsumer {
    void accept(String name) throws IOException;
  }

  private Descriptor(int fd) {
    this.fd = fd;
  }

  /** Opens a configured directory. Links in this path are trusted and followed. */
  static Descriptor openTrusted(Path directory) throws IOException {
    byte[] path = cString(RawPaths.fromText(directory.toString()));
    return new Descriptor((int) check(LIBC.openat(AT_FDCWD, path, OPEN | DIRECTORY, 0), "open"));
  }

  /** Returns null if the entry is absent or is not a directory. */
  public @Nullable Descriptor openDirectory(String name) throws IOException {
    return openExisting(name, NO_FOLLOW | DIRECTORY);
  }

  /** Opens an entry for reading. Returns null if it is absent or is a symbolic link. */
  public @Nullable Descriptor open(String name) throws IOException {
    return openExisting(name, NO_FOLLOW);
  }

  private @Nullable Descriptor openExisting(String name, int flags) throws IOException {
    int opened = LIBC.openat(fd, cString(name), flags, 0);
    if (opened >= 0) {
      return new Descriptor(opened);
    }
    int error = SystemCalls.errno();
    if (error == ENOENT || error == Errno.ENOTDIR.intValue() || error == Errno.ELOOP.intValue()) {
      return null;
    }
    throw failure("open", error);
  }

  /** Opens a file for reading and writing, and creates it with mode 0600 if it is absent. */
  public Descriptor openOrCreate(String name) throws IOException {
    return new Descriptor((int) check(LIBC.openat(fd, cString(name), WRITE, 0600), "create"));
  }

  /**
   * Like {@link #openOrCreate}, but refuses a file that a hard link may share with another place.
   */
  public Descriptor openOrCreateUnshared(String name) throws IOException {
    Descriptor file = openOrCreate(name);
    try {
      EntryStat stat = file.stat();
      if (!stat.isFile() || stat.links() != 1) {
        throw new IOException(
            "a file in " + RawPaths.METADATA + " is not a regular file with one link");
      }
      return file;
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  /** Opens a directory, and creates it with mode 0700 if it is absent. */
  public Descriptor openOrCreateDirectory(String name) throws IOException {
    Descriptor directory = openDirectory(name);
    if (directory == null) {
      if (LIBC.mkdirat(fd, cString(name), 0700) < 0 && SystemCalls.errno() != EEXIST) {
        throw failure("mkdir", SystemCalls.errno());
      }
      directory = openDirectory(name);
    }
    if (directory == null) {
      throw failure("mkdir", EEXIST);
    }
    return directory;
  }

  Descriptor duplicate() throws IOException {
    return new Descriptor((int) check(LIBC.dup(fd), "dup"));
  }

  /** Returns a path that refers to this directory even after it has been renamed. */
  public Path pinnedPath() {
    return Path.of("/proc/self/fd/" + fd + "/.");
  }

  public EntryStat stat() throws IOException {
    EntryStat stat = statx("", AT_EMPTY_PATH);
    if (stat == null) {
      throw failure("stat", ENOENT);
    }
    return stat;
  }

  /** Returns null if the entry is absent. */
  public @Nullable EntryStat stat(String name) throws IOException {
    return statx(name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT);
  }

  private @Nullable EntryStat statx(String name, int flags) throws IOException {
    byte[] struct = new byte[EntryStat.STRUCT_BYTES];
    int result =
        LIBC.statx(fd, cString(name), flags, STATX_BASIC_STATS | EntryStat.STATX_BTIME, struct);
    return succeededUnless(ENOENT, result, "stat") ? EntryStat.parse(struct) : null;
  }

  /** Streams the names in this directory. A directory that has been removed has none. */
  public void list(NameConsumer names) throws IOException {
    try (Descriptor listing = openDirectory(".")) {
      byte[] entries = new byte[8192];
      ByteBuffer in = ByteBuffer.wrap(entries).order(ByteOrder.nativeOrder());
      while (listing != null) {
        long size = LIBC.getdents64(listing.fd, entries, entries.length);
        if (!succeededUnless(ENOENT, size, "readdir") || size == 0) {
          return;
        }
        // In struct linux_dirent64, the record's length is at offset 16, and the name at 19.
        for (int at = 0; at < size; at += in.getShort(at + 16)) {
          String name = readCString(entries, at + 19);
          if (!name.equals(".") && !name.equals("..")) {
            names.accept(name);
          }
        }
      }
    }
  }

  /** Returns the number of bytes read, which is 0 at the end of the file. */
  public int read(byte[] into, int length, long offset) throws IOException {
    return (int) check(LIBC.pread(fd, ByteBuffer.wrap(into, 0, length), length, offset), "read");
  }

  public void write(byte[] data, int length, long offset) throws IOException {
    for (int done = 0; done < length; ) {
      ByteBuffer rest = ByteBuffer.wrap(data, done, length - done);
      done += (int) check(LIBC.pwrite(fd, rest, length - done, offset + done), "write");
    }
  }

  public String readLink(String name) throws IOException {
    byte[] target = new byte[RawPaths.MAX_PATH_BYTES];
    long length = check(LIBC.readlinkat(fd, cString(name), target, target.length), "readlink");
    return new String(target, 0, (int) length, StandardCharsets.ISO_8859_1);
  }

  void createLink(String name, String target, int uid, int gid, long modifiedNanos)
      throws IOException {
    byte[] link = cString(name);
    check(LIBC.symlinkat(cString(target), fd, link), "symlink");
    check(LIBC.fchownat(fd, link, uid, gid, AT_SYMLINK_NOFOLLOW), "chown");
    check(LIBC.utimensat(fd, link, times(modifiedNanos), AT_SYMLINK_NOFOLLOW), "utime");
  }

  void setOwner(int uid, int gid) throws IOException {
    check(LIBC.fchownat(fd, cString(""), uid, gid, AT_EMPTY_PATH), "chown");
  }

  void setMode(int mode) throws IOException {
    check(LIBC.fchmod(fd, mode), "chmod");
  }

  void setModified(long nanos) throws IOException {
    check(LIBC.futimens(fd, times(nanos)), "utime");
  }

  private static long[] times(long nanos) {
    return new long[] {
      0, UTIME_OMIT, Math.floorDiv(nanos, 1_000_000_000L), Math.floorMod(nanos, 1_000_000_000L)
    };
  }

  /** Returns an ACL's extended attribute, which is empty if the entry has none. */
  byte[] getAcl(String attribute) throws IOException {
    byte[] value = new byte[0];
    long size = LIBC.fgetxattr(fd, cString(attribute), value, 0);
    while (size > value.length || (size < 0 && SystemCalls.errno() == Errno.ERANGE.intValue())) {
      value = new byte[(int) Math.max(size, 2L * value.length)];
      size = LIBC.fgetxattr(fd, cString(attribute), value, value.length);
    }
    boolean unsupported = size < 0 && SystemCalls.errno() == Errno.EOPNOTSUPP.intValue();
    return Arrays.copyOf(
        value, !unsupported && succeededUnless(ENODATA, size, "reading its ACL") ? (int) size : 0);
  }

  /** Removes the attribute if the value is empty. */
  void setAcl(String attribute, byte[] value) throws IOException {
    succeededUnless(
        ENODATA,
        value.length == 0
            ? LIBC.fremovexattr(fd, cString(attribute))
            : LIBC.fsetxattr(fd, cString(attribute), value, value.length, 0),
        "setting its ACL");
  }

  /**
   * Returns whether a snapshot or a reflink shares the file's first blocks. ZFS does not report
   * that.
   */
  public boolean sharesBlocks() {
    // This is struct fiemap with one struct fiemap_extent. The offsets are those of fm_length,
    // fm_extent_count and fe_flags.
    ByteBuffer map =
        ByteBuffer.allocate(32 + 56)
            .order(ByteOrder.nativeOrder())
            .putLong(8, Long.MAX_VALUE)
            .putInt(24, 1);
    return LIBC.ioctl(fd, FS_IOC_FIEMAP, map.array()) == 0
        && (map.getInt(32 + 40) & FIEMAP_EXTENT_SHARED) != 0;
  }

  boolean hasWriter(Path nameInWarning) {
    return NativeFiles.isBeingWritten(fd, nameInWarning);
  }

  /** Removes a file or link, if it exists. */
  public void unlink(String name) throws IOException {
    succeededUnless(ENOENT, LIBC.unlinkat(fd, cString(name), 0), "unlink");
  }

  /** Removes a directory, if it exists. Returns false if it is not empty. */
  public boolean removeDirectory(String name) throws IOException {
    int result = LIBC.unlinkat(fd, cString(name), AT_REMOVEDIR);
    return (result < 0 && SystemCalls.errno() == ENOENT)
        || succeededUnless(Errno.ENOTEMPTY.intValue(), result, "rmdir");
  }

  /** Renames an entry over whatever has the new name. Returns false if the entry is absent. */
  public boolean move(String name, Descriptor to, String newName) throws IOException {
    return renamed(rename(name, to, newName, 0));
  }

  /** Renames an entry unless the new name exists, and returns whether it did. */
  public boolean moveIfAbsent(String name, Descriptor to, String newName) throws IOException {
    int error = rename(name, to, newName, AtomicFileExchange.RENAME_NOREPLACE);
    if (!isUnsupported(error)) {
      return renamed(error);
    }
    EntryStat source = stat(name);
    if (source == null || source.isDirectory()) {
      return to.stat(newName) == null && move(name, to, newName);
    }
    // Unlike a plain rename, a hard link never replaces a file that has just appeared.
    if (!succeededUnless(
        EEXIST, LIBC.linkat(fd, cString(name), to.fd, cString(newName), 0), "link")) {
      return false;
    }
    unlink(name);
    return true;
  }

  /**
   * Puts an entry of this directory in the place of an existing one, atomically. The replaced entry
   * is then in this directory: as {@code name}, or as {@code spareName} if the file system cannot
   * exchange entries.
   *
   * @return false if nothing changed, because the entry to replace is absent
   */
  public boolean replace(String name, String spareName, Descriptor in, String replaced)
      throws IOException {
    int error = rename(name, in, replaced, AtomicFileExchange.RENAME_EXCHANGE);
    if (!isUnsupported(error)) {
      return renamed(error);
    }
    EntryStat source = stat(name);
    if (source != null && source.isDirectory()) {
      return in.move(replaced, this, spareName) && move(name, in, replaced);
    }
    int linked = LIBC.linkat(in.fd, cString(replaced), fd, cString(spareName), 0);
    return succeededUnless(ENOENT, linked, "link") && move(name, in, replaced);
  }

  private int rename(String name, Descriptor to, String newName, int flags) {
    return AtomicFileExchange.rename(fd, cString(name), to.fd, cString(newName), flags);
  }

  /** ZFS before 2.2 and some FUSE file systems reject the flags of renameat2(2). */
  private static boolean isUnsupported(int error) {
    return error == Errno.EINVAL.intValue() || error == Errno.ENOSYS.intValue();
  }

  private static boolean renamed(int error) throws IOException {
    if (error != 0 && error != ENOENT && error != EEXIST) {
      throw failure("rename", error);
    }
    return error == 0;
  }

  public void sync() throws IOException {
    // Some file systems cannot sync a directory.
    succeededUnless(Errno.EINVAL.intValue(), LIBC.fsync(fd), "fsync");
  }

  @Override
  public void close() {
    if (fd >= 0) {
      LIBC.close(fd);
      fd = -1;
    }
  }

  private static long check(long result, String call) throws IOException {
    succeededUnless(0, result, call);
    return result;
  }

  private static boolean succeededUnless(int expectedError, long result, String call)
      throws IOException {
    if (result < 0 && SystemCalls.errno() != expectedError) {
      throw failure(call, SystemCalls.errno());
    }
    return result >= 0;
  }

  private static IOException failure(String call, int error) {
    return new IOException(call + " failed: " + Errno.valueOf(error).description());
  }

  static byte[] cString(String raw) {
    return Arrays.copyOf(RawPaths.bytes(raw), raw.length() + 1);
  }

  static String readCString(byte[] bytes, int from) {
    int end = from;
    while (bytes[end] != 0) {
      end++;
    }
    return new String(bytes, from, end - from, StandardCharsets.ISO_8859_1);
  }
}
