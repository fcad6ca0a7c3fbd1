package io.ssyncd.source.socket;

import static io.ssyncd.source.socket.LibC.LIBC;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import jnr.constants.platform.Errno;

/** Tells a Unix stream socket of a running process from a file that a dead process left behind. */
public final class UnixSockets {
  private static final short AF_UNIX = 1;

  /** SOCK_DGRAM and SOCK_CLOEXEC on every Linux architecture except Alpha, MIPS, HPPA and SPARC. */
  private static final int DATAGRAM_CLOSE_ON_EXEC = 2 | 0x80000;

  /** The size of {@code struct sockaddr_un}: the family, and a path that ends with a zero byte. */
  private static final int ADDRESS_BYTES = 110;

  private UnixSockets() {}

  /**
   * Returns whether a process has a stream socket open at the path, without that process noticing.
   * A real connection would take Pound's session events away from their reader. This method
   * connects a datagram socket instead, which the kernel refuses with EPROTOTYPE if the stream
   * socket is open, and with ECONNREFUSED if it is closed.
   *
   * @throws IOException if the kernel gives neither result, for example for lack of permission
   */
  public static boolean isOpen(Path path) throws IOException {
    byte[] name = path.toString().getBytes(StandardCharsets.UTF_8);
    if (Files.notExists(path) || Short.BYTES + name.length >= ADDRESS_BYTES) {
      return false;
    }
    ByteBuffer address = ByteBuffer.allocate(ADDRESS_BYTES).order(ByteOrder.nativeOrder());
    address.putShort(AF_UNIX).put(name);
    int fd = LIBC.socket(AF_UNIX, DATAGRAM_CLOSE_ON_EXEC, 0);
    if (fd < 0) {
      throw LibC.cannot("create a socket");
    }
    try {
      if (LIBC.connect(fd, address.array(), ADDRESS_BYTES) == 0) {
        return false;
      }
      Errno error = LibC.lastError();
      return switch (error) {
        case EPROTOTYPE -> true;
        case ECONNREFUSED, ENOENT -> false;
        default -> throw new IOException("cannot inspect " + path + ": " + error.description());
      };
    } finally {
      int unused = LIBC.close(fd);
    }
  }
}
