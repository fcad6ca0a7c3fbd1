package io.ssyncd.source.haproxy;

import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * An interactive connection to HAProxy's {@code stats socket}. All its commands reach the same
 * process, even during a reload. Close it soon, because it keeps an old process alive. Not
 * thread-safe.
 */
public final class AdminSocket implements Closeable {
  /** The longest silence. It is short, because a new process holds its clients meanwhile. */
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  /** Suffices for about 200,000 servers. */
  private static final int MAX_RESPONSE_BYTES = 16 << 20;

  private static final String PROMPT = "\n> ";

  private final PeerSocket socket;
  private final ByteBuffer input = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);

  private AdminSocket(PeerSocket socket) {
    this.socket = socket;
  }

  /** Connects, and checks that the socket has the level {@code admin}. */
  public static AdminSocket open(SocketAddress address) throws IOException, InterruptedException {
    AdminSocket admin = new AdminSocket(new PeerSocket(address));
    try {
      admin.socket.dial(address, deadline());
      admin.run("prompt");
      if (!admin.run("show cli level").strip().equals("admin")) {
        throw new IOException("its stats socket line lacks \"level admin\"");
      }
      return admin;
    } catch (IOException | InterruptedException e) {
      admin.close();
      throw e;
    }
  }

  /** Runs one command, and returns its output. */
  public String run(String command) throws IOException, InterruptedException {
    socket.sendAll(StandardCharsets.ISO_8859_1.encode(command + "\n"), deadline());
    StringBuilder response = new StringBuilder();
    long deadline = deadline();
    while (response.indexOf(PROMPT, response.length() - PROMPT.length()) < 0) {
      socket.awaitBefore(SelectionKey.OP_READ, deadline);
      int bytes = socket.read(input.clear());
      deadline = bytes > 0 ? deadline() : deadline;
      response.append(new String(input.array(), 0, bytes, StandardCharsets.ISO_8859_1));
      if (response.length() > MAX_RESPONSE_BYTES) {
        throw new IOException("the output of \"" + command + "\" exceeds 16 MiB");
      }
      if (command.equals("prompt") && response.indexOf("master> ") >= 0) {
        throw new IOException("it is the master's socket, not a stats socket of haproxy.cfg");
      }
    }
    return response.substring(0, response.length() - PROMPT.length());
  }

  private static long deadline() {
    return System.nanoTime() + TIMEOUT.toNanos();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
