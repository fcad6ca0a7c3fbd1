package io.ssyncd.daemon.metrics;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The JDK's HTTP server, set up so that no client can keep a socket or a thread. A connection ends
 * at once if a response fails, and after a timeout if the client stalls.
 *
 * <p>The JDK releases a failed connection only if the handler throws. Prometheus's handler and
 * {@link HttpExchange#close} both swallow the failure, so this class notes it and throws it again.
 */
final class HttpListener implements AutoCloseable {
  /**
   * A request holds a thread from its first byte. None is queued, so stalled clients cannot delay a
   * health check. A further request loses its connection at once.
   */
  private static final int MAX_THREADS = 256;

  private static final int BACKLOG = 128;

  static {
    // The JDK reads these once, when it creates its first server. The times are in seconds.
    Map.of(
            "sun.net.httpserver.maxReqTime", "10",
            "sun.net.httpserver.maxRspTime", "30",
            "jdk.httpserver.maxConnections", "1000")
        .forEach(System.getProperties()::putIfAbsent);
  }

  private final HttpServer server;
  private final ThreadPoolExecutor executor;

  /**
   * @param handlers each handler serves the paths that start with its key
   */
  HttpListener(InetSocketAddress address, Map<String, HttpHandler> handlers) throws IOException {
    server = HttpServer.create(address, BACKLOG);
    executor =
        new ThreadPoolExecutor(
            0,
            MAX_THREADS,
            1,
            TimeUnit.MINUTES,
            new SynchronousQueue<>(),
            Threads.daemonFactory("metrics"));
    server.setExecutor(executor);
    handlers.forEach(
        (path, handler) -> server.createContext(path, exchange -> serve(handler, exchange)));
    // The server's own thread is a daemon thread only if one starts it.
    CompletableFuture.runAsync(server::start, executor).join();
  }

  private static void serve(HttpHandler handler, HttpExchange exchange) throws IOException {
    WatchedBody body = new WatchedBody(exchange.getResponseBody());
    exchange.setStreams(null, body);
    try (exchange) {
      handler.handle(exchange);
    }
    if (body.failure != null) {
      throw body.failure;
    }
  }

  int port() {
    return server.getAddress().getPort();
  }

  @Override
  public void close() {
    server.stop(0);
    executor.shutdown();
  }

  /** A response's body that remembers its last failure. */
  private static final class WatchedBody extends OutputStream {
    private interface Operation {
      void run() throws IOException;
    }

    private final OutputStream body;
    private @Nullable IOException failure;

    WatchedBody(OutputStream body) {
      this.body = body;
    }

    @Override
    public void write(int b) throws IOException {
      watch(() -> body.write(b));
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
      watch(() -> body.write(bytes, offset, length));
    }

    @Override
    public void flush() throws IOException {
      watch(body::flush);
    }

    @Override
    public void close() throws IOException {
      watch(body::close);
    }

    private void watch(Operation operation) throws IOException {
      try {
        operation.run();
      } catch (IOException e) {
        failure = e;
        throw e;
      }
    }
  }
}
