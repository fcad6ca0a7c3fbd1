package io.ssyncd.source.pound;

import static io.ssyncd.source.socket.LibC.LIBC;
import static io.ssyncd.source.socket.LibC.RUNTIME;

import java.util.OptionalInt;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.byref.IntByReference;

/**
 * Queries the kernel for a socket's readability and the sizes of its receive and send queues. The
 * ioctl numbers are valid for Linux on every architecture except MIPS, PowerPC and SPARC ({@code
 * asm-generic/ioctls.h}).
 *
 * <p>Not thread-safe; each thread needs its own instance.
 */
final class SocketQueueInspector {
  /** The poll(2) flag POLLIN: data is available to read. */
  static final int READABLE = 0x001;

  /** The poll(2) flag POLLHUP: the peer has closed the connection. */
  static final int HUNG_UP = 0x010;

  private static final int POLLERR = 0x008;
  private static final int POLLNVAL = 0x020;
  private static final long FIONREAD = 0x541B;
  private static final long TIOCOUTQ = 0x5411;
  private static final int POLLFD_BYTES = 8;

  private final int fd;
  private final Pointer pollfd = Memory.allocateDirect(RUNTIME, POLLFD_BYTES);
  private final IntByReference value = new IntByReference();

  SocketQueueInspector(int fd) {
    this.fd = fd;
  }

  /**
   * Waits until data is readable, the peer hangs up or the timeout expires.
   *
   * @return a bit mask of {@link #READABLE} and {@link #HUNG_UP}, or 0 on timeout
   */
  int awaitReadable(int timeoutMs) {
    pollfd.putInt(0, fd);
    pollfd.putShort(4, (short) READABLE);
    pollfd.putShort(6, (short) 0);
    int ready = LIBC.poll(pollfd, 1, timeoutMs);
    if (ready <= 0) {
      return 0; // EINTR is treated as a timeout, because the caller polls again.
    }
    int events = pollfd.getShort(6);
    int hungUp = (events & (HUNG_UP | POLLERR | POLLNVAL)) != 0 ? HUNG_UP : 0;
    return (events & READABLE) | hungUp;
  }

  /**
   * Returns the amount of sent data that the peer has not read yet. The value includes kernel
   * overhead, so only a comparison with zero is meaningful.
   *
   * @return empty if the kernel does not support the query
   */
  OptionalInt sendQueueBytes() {
    return queryIoctl(TIOCOUTQ);
  }

  /**
   * Returns the number of bytes waiting to be read, or empty if the kernel does not support the
   * query.
   */
  OptionalInt receiveQueueBytes() {
    return queryIoctl(FIONREAD);
  }

  private OptionalInt queryIoctl(long request) {
    return LIBC.ioctl(fd, request, value) < 0
        ? OptionalInt.empty()
        : OptionalInt.of(value.getValue());
  }
}
