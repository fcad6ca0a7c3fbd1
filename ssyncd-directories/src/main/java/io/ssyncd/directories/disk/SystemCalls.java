package io.ssyncd.directories.disk;

import java.nio.ByteBuffer;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;
import org.jspecify.annotations.Nullable;

/**
 * The libc functions that shared directories need beyond those of file sets. They require 64-bit
 * Linux and glibc 2.30. Names end with a zero byte. The interface is public because jnr-ffi
 * generates an implementation.
 */
public interface SystemCalls {
  SystemCalls LIBC = LibraryLoader.create(SystemCalls.class).load("c");

  /** Returns the error number of this thread's last call. */
  static int errno() {
    return LastError.getLastError(Runtime.getSystemRuntime());
  }

  int openat(int directory, @In byte[] name, int flags, int mode);

  int dup(int fd);

  int close(int fd);

  int statx(int directory, @In byte[] name, int flags, int mask, @Out byte[] result);

  long getdents64(int fd, @Out byte[] entries, long size);

  long read(int fd, @Out byte[] data, long size);

  long pread(int fd, @Out ByteBuffer data, long size, long offset);

  long pwrite(int fd, @In ByteBuffer data, long size, long offset);

  long readlinkat(int directory, @In byte[] name, @Out byte[] target, long size);

  long fgetxattr(int fd, @In byte[] name, @Out byte[] value, long size);

  int fsetxattr(int fd, @In byte[] name, @In byte[] value, long size, int flags);

  int fremovexattr(int fd, @In byte[] name);

  int symlinkat(@In byte[] target, int directory, @In byte[] name);

  int mkdirat(int directory, @In byte[] name, int mode);

  int linkat(int fromDirectory, @In byte[] from, int toDirectory, @In byte[] to, int flags);

  int unlinkat(int directory, @In byte[] name, int flags);

  int fchownat(int directory, @In byte[] name, int uid, int gid, int flags);

  int fchmod(int fd, int mode);

  int futimens(int fd, @In long[] times);

  int utimensat(int directory, @In byte[] name, @In long[] times, int flags);

  int fallocate(int fd, int mode, long offset, long length);

  int fsync(int fd);

  int ioctl(int fd, long request, byte[] argument);

  int statvfs(@In byte[] path, @Out long[] result);

  int inotify_init1(int flags);

  int inotify_add_watch(int fd, @In byte[] path, int mask);

  int inotify_rm_watch(int fd, int watch);

  int poll(byte[] descriptors, long count, int timeoutMs);

  @Nullable Pointer getpwuid(int uid);

  @Nullable Pointer getgrgid(int gid);

  @Nullable Pointer getpwnam(@In byte[] name);

  @Nullable Pointer getgrnam(@In byte[] name);
}
