package io.ssyncd.bench;

import io.ssyncd.testkit.HaproxyProcess;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * One persistent client connection to each balancer. A batch costs about two system calls for each
 * balancer, so the load leaves the CPU to the processes under test. Not thread-safe.
 */
final class PipelinedConnections implements AutoCloseable {
  private static final int STATUS_OFFSET = "HTTP/1.1 ".length();

  /** What HAProxy does with a request, in addition to counting it for the client's address. */
  enum Kind {
    COUNTED,
    /** HAProxy creates or renews the cookie's entry, and responds itself. */
    TRACKED,
    /** HAProxy sends the request to the cookie's server. */
    PROXIED
  }

  private static final class Connection {
    final SocketChannel socket;
    final StringBuilder requests = new StringBuilder();
    int pending;

    Connection(SocketChannel socket) {
      this.socket = socket;
    }
  }

  private final List<Connection> connections = new ArrayList<>();
  private final ByteBuffer input = ByteBuffer.allocate(16_384);

  PipelinedConnections(List<HaproxyProcess> proxies) throws IOException {
    for (HaproxyProcess haproxy : proxies) {
      connections.add(
          new Connection(
              SocketChannel.open(
                  UnixDomainSocketAddress.of(
                      haproxy.adminSocket().resolveSibling("clients.sock")))));
    }
  }

  /** Returns a client's session cookie. */
  static String cookie(int client) {
    return "secret-session-cookie-" + (1_000_000_000 + client);
  }

  /** Queues a request. The client's number determines its forwarded address and its cookie. */
  void add(int balancer, int client, Kind kind) {
    Connection connection = connections.get(balancer);
    connection.pending++;
    StringBuilder text = connection.requests.append(kind == Kind.PROXIED ? "GET /app" : "GET /");
    text.append(" HTTP/1.1\r\nX-Forwarded-For: ");
    text.append(10 + (client >> 24));
    for (int shift = 16; shift >= 0; shift -= 8) {
      text.append('.').append((client >> shift) & 0xff);
    }
    if (kind != Kind.COUNTED) {
      text.append("\r\nCookie: SID=").append(cookie(client));
    }
    text.append("\r\n\r\n");
  }

  /** Queues a request that has only a session cookie. */
  void addWithCookie(int balancer, String cookie) {
    Connection connection = connections.get(balancer);
    connection.pending++;
    connection.requests.append("GET / HTTP/1.1\r\nCookie: SID=").append(cookie).append("\r\n\r\n");
  }

  /** Sends all queued requests before it reads a response, and returns how many were admitted. */
  int exchange() throws IOException {
    for (Connection connection : connections) {
      ByteBuffer output =
          ByteBuffer.wrap(connection.requests.toString().getBytes(StandardCharsets.US_ASCII));
      connection.requests.setLength(0);
      while (output.hasRemaining()) {
        connection.socket.write(output);
      }
    }
    int admitted = 0;
    for (Connection connection : connections) {
      admitted += readResponses(connection);
    }
    return admitted;
  }

  /** HAProxy sends header names in lower case, so each H starts a response. */
  private int readResponses(Connection connection) throws IOException {
    int admitted = 0;
    for (int offset = STATUS_OFFSET; connection.pending > 0; ) {
      if (connection.socket.read(input.clear()) < 0) {
        throw new EOFException("HAProxy closed a client's connection.");
      }
      for (int i = 0; i < input.position(); i++) {
        byte next = input.get(i);
        offset = next == 'H' ? 0 : offset + 1;
        if (offset == STATUS_OFFSET) {
          if (next != '2' && next != '4') {
            throw new IOException("HAProxy responded with status " + (char) next + "xx.");
          }
          admitted += next == '2' ? 1 : 0;
          connection.pending--;
        }
      }
    }
    return admitted;
  }

  @Override
  public void close() throws IOException {
    for (Connection connection : connections) {
      connection.socket.close();
    }
  }
}
