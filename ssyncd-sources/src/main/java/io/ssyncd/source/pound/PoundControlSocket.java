package io.ssyncd.source.pound;

import static io.ssyncd.source.socket.LibC.LIBC;
import static io.ssyncd.source.socket.LibC.RUNTIME;

import io.ssyncd.session.HttpKey;
import io.ssyncd.source.socket.LibC;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import jnr.constants.platform.Errno;
import jnr.constants.platform.SocketLevel;
import jnr.constants.platform.SocketOption;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import org.jspecify.annotations.Nullable;

/**
 * Sends commands to the socket that the {@code Control} line of pound.cfg names. Pound reads one
 * command per connection, executes the commands in order, and sends no response. Not thread-safe.
 *
 * <p>The class calls libc with reused buffers, because every session needs a new connection.
 */
final class PoundControlSocket {
  /** The longest key that fits in a command ({@code KEY_SIZE} in Pound). */
  static final int MAX_KEY_BYTES = 127;

  /** Four native ints (command, listener, service, backend), then a NUL-terminated key. */
  private static final int COMMAND_BYTES = 4 * Integer.BYTES + MAX_KEY_BYTES + 1;

  private static final short AF_UNIX = 1;
  private static final int SOCK_STREAM = 1;
  private static final int SOCK_NONBLOCK = 0x800;
  private static final int SOCK_CLOEXEC = 0x80000;
  private static final int MSG_NOSIGNAL = 0x4000;
  private static final int SOL_SOCKET = SocketLevel.SOL_SOCKET.intValue();
  private static final int SO_PEERCRED = SocketOption.SO_PEERCRED.intValue();
  private static final int SOCKADDR_BYTES = 110;
  private static final int UCRED_BYTES = 12;
  private static final int UCRED_UID_OFFSET = 4;

  private final IntPredicate isTrustedUid;
  private final Duration timeout;
  private final Pointer address = Memory.allocateDirect(RUNTIME, SOCKADDR_BYTES, true);
  private final Pointer credentials = Memory.allocateDirect(RUNTIME, UCRED_BYTES);
  private final Pointer credentialsLength = Memory.allocateDirect(RUNTIME, Integer.BYTES);
  private final Pointer nativeCommand = Memory.allocateDirect(RUNTIME, COMMAND_BYTES);
  private final ByteBuffer command =
      ByteBuffer.allocate(COMMAND_BYTES).order(ByteOrder.nativeOrder());

  /** The listening process at the first connection; null before it. */
  private @Nullable Owner owner;

  private record Owner(int pid, int uid) {}

  /**
   * Creates a client without connecting.
   *
   * @param timeout how long Pound's listen backlog may stay full
   */
  PoundControlSocket(Path path, IntPredicate isTrustedUid, Duration timeout) throws IOException {
    this.isTrustedUid = isTrustedUid;
    this.timeout = timeout;
    byte[] name = path.toString().getBytes(StandardCharsets.UTF_8);
    if (!path.isAbsolute() || Short.BYTES + name.length >= SOCKADDR_BYTES) {
      throw new IOException("the path must be absolute and at most 107 bytes long");
    }
    if (!Files.exists(path)) {
      throw new IOException("the socket does not exist, or a sandbox hides it");
    }
    address.putShort(0, AF_UNIX);
    address.put(Short.BYTES, name, 0, name.length);
  }

  static boolean fits(HttpKey key) {
    return key.key().length() <= MAX_KEY_BYTES && FrameEncoder.fits(key.key());
  }

  /**
   * Queues a command, whose key must {@linkplain #fits fit}. After an exception it is not queued.
   */
  void send(int number, HttpKey key, long backend) throws IOException, InterruptedException {
    Arrays.fill(command.array(), (byte) 0);
    command.clear().putInt(number);
    command.putInt((int) key.listener()).putInt((int) key.service()).putInt((int) backend);
    key.key().writeTo(command);
    nativeCommand.put(0, command.array(), 0, COMMAND_BYTES);

    int fd = LIBC.socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) {
      throw LibC.cannot("create a socket");
    }
    try {
      connect(fd);
      checkOwner(fd);
      if (LIBC.send(fd, nativeCommand, COMMAND_BYTES, MSG_NOSIGNAL) != COMMAND_BYTES) {
        throw LibC.cannot("send a command");
      }
    } finally {
      LIBC.close(fd);
    }
  }

  private void connect(int fd) throws IOException, InterruptedException {
    long began = System.nanoTime();
    while (LIBC.connect(fd, address, SOCKADDR_BYTES) < 0) {
      if (RUNTIME.getLastError() != Errno.EAGAIN.intValue()) {
        throw LibC.cannot("connect");
      }
      if (System.nanoTime() - began > timeout.toNanos()) {
        throw new IOException("Pound has stopped accepting connections");
      }
      // Poll, because no event signals free space in the listen backlog.
      TimeUnit.MILLISECONDS.sleep(2);
    }
  }

  /**
   * Checks every connection, because the socket can be replaced at any time. Its new owner could be
   * another user, or a Pound release with other command numbers.
   */
  private void checkOwner(int fd) throws IOException {
    credentialsLength.putInt(0, UCRED_BYTES);
    if (LIBC.getsockopt(fd, SOL_SOCKET, SO_PEERCRED, credentials, credentialsLength) < 0) {
      throw LibC.cannot("identify the listening process");
    }
    int pid = credentials.getInt(0);
    int uid = credentials.getInt(UCRED_UID_OFFSET);
    if (owner == null) {
      if (!isTrustedUid.test(uid)) {
        throw new IOException(
            "the listening process runs as the untrusted uid " + uid + " (see http.user)");
      }
      owner = new Owner(pid, uid);
    } else if (owner.pid() != pid || owner.uid() != uid) {
      throw new IOException("another process has replaced the socket");
    }
  }
}
