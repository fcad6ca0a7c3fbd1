package io.ssyncd.testkit.mishap;

import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * A minimal HTTP server for the backends and the simulated Pound. It uses one thread for each
 * connection, so a blocked request does not delay the others, and it keeps HTTP/1.1 connections
 * open.
 */
final class HttpResponder implements Closeable {
  private static final int BACKLOG = 512;
  private static final int IDLE_MILLIS = 30_000;

  interface ResponseBodyProvider {
    /**
     * Returns the body, or empty for status 503.
     *
     * @param cookie the value of the request's only cookie, or null
     * @param local the address that the client connected to
     */
    Optional<String> responseBodyFor(String path, @Nullable String cookie, InetAddress local);
  }

  private final ServerSocket server;
  private final ResponseBodyProvider handler;
  private final ExecutorService threads = Executors.newCachedThreadPool();

  /** Listens on all addresses of the calling thread's network namespace. */
  HttpResponder(int port, ResponseBodyProvider handler) throws IOException {
    this.server = new ServerSocket(port, BACKLOG);
    this.handler = handler;
    threads.execute(this::acceptConnections);
  }

  private void acceptConnections() {
    try {
      while (true) {
        Socket connection = server.accept();
        threads.execute(() -> serve(connection));
      }
    } catch (IOException e) {
      if (!server.isClosed()) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private void serve(Socket connection) {
    try (connection) {
      connection.setSoTimeout(IDLE_MILLIS);
      BufferedReader in = HttpMessages.createReader(connection);
      boolean keepAlive = true;
      while (keepAlive) {
        List<String> head = HttpMessages.readStartLineAndHeaders(in);
        String[] request = head.get(0).split(" ", -1);
        keepAlive = request[2].equals("HTTP/1.1");
        String cookie =
            HttpMessages.findHeaderValue(head, "Cookie")
                .map(pair -> pair.substring(pair.indexOf('=') + 1))
                .orElse(null);
        Optional<String> body =
            handler.responseBodyFor(request[1], cookie, connection.getLocalAddress());
        connection.getOutputStream().write(HttpMessages.buildResponse(request[2], body));
      }
    } catch (IOException clientGone) {
      // Ignore the error, because clients normally close idle connections and abandon slow
      // requests. The clients count their own failures.
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    threads.shutdownNow();
  }
}
