package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.HaproxyRelease;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The local HAProxy's own admin socket, as the cluster socket uses it. Thread-safe. */
final class LocalHaproxy {
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
  private static final int BUFFER_BYTES = 64 << 10;

  private final MemberRuntime runtime;
  private final HaproxyConfig config;
  private volatile @Nullable SocketAddress lastAddress;

  LocalHaproxy(MemberRuntime runtime, HaproxyConfig config) {
    this.runtime = runtime;
    this.config = config;
  }

  AdminSocket open() throws IOException, InterruptedException {
    return AdminSocket.open(runtime, config.connector(), config.adminSocket());
  }

  SocketAddress resolve() throws IOException, InterruptedException {
    SocketAddress address = config.adminSocket().resolve();
    lastAddress = address;
    return address;
  }

  /** Names the socket for a message. */
  String describeSocket() {
    SocketAddress address = lastAddress;
    return "HAProxy's own socket" + (address == null ? "" : " " + Connector.describe(address));
  }

  /** Assumes a recent release if HAProxy does not tell. */
  boolean isAtLeast(String version) throws IOException, InterruptedException {
    try (AdminSocket socket = open()) {
      HaproxyRelease release = socket.release();
      return release == null || release.isAtLeast(version);
    }
  }

  /**
   * Passes on a command's output as it arrives, without the final empty line. The command has a
   * connection of its own, whose end marks the end of any output.
   *
   * @return whether there was no output
   */
  boolean relay(CliCall call, ClientConnection client) throws IOException, InterruptedException {
    String line =
        Stream.concat(
                call.modes().stream(), Stream.of(new CliCommand(call.command().words(), null)))
            .map(CliCommand::encode)
            .collect(Collectors.joining(";", "", "\n"));
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    // Each mode responds with an empty line.
    int skipped = call.modes().size();
    boolean holdsLineFeed = false;
    boolean silent = true;
    try (PeerSocket socket = connect()) {
      socket.sendAll(
          StandardCharsets.ISO_8859_1.encode(line), runtime.nanoTime() + CONNECT_TIMEOUT.toNanos());
      while (!client.isGone()) {
        if (socket.read(buffer.clear()) == 0) {
          socket.awaitBefore(SelectionKey.OP_READ, runtime.nanoTime() + client.timeout.toNanos());
          continue;
        }
        buffer.flip();
        for (; skipped > 0 && buffer.hasRemaining(); skipped--) {
          buffer.get();
        }
        if (buffer.hasRemaining()) {
          client.write(holdsLineFeed ? "\n" : "");
          silent &= !holdsLineFeed;
          holdsLineFeed = buffer.get(buffer.limit() - 1) == '\n';
          buffer.limit(buffer.limit() - (holdsLineFeed ? 1 : 0));
          silent &= !buffer.hasRemaining();
          client.write(buffer);
        }
      }
    } catch (EOFException end) {
      if (!holdsLineFeed) {
        throw end;
      }
    }
    return silent;
  }

  private PeerSocket connect() throws IOException, InterruptedException {
    PeerSocket socket = null;
    try {
      socket = new PeerSocket(runtime, config.connector(), resolve());
      socket.finishConnect(runtime.nanoTime() + CONNECT_TIMEOUT.toNanos());
      return socket;
    } catch (IOException | InterruptedException e) {
      OwnFiles.closeQuietly(socket);
      config.adminSocket().onFailure();
      throw e;
    }
  }
}
