package io.ssyncd.testkit;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.pound.standin.Farm;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Runs a small HTTP server for each backend of a farm, for tests with a real Pound. Each server
 * responds with its {@linkplain FarmConfigChangeTestCase#backendAddressAndPort address and port}.
 */
public final class BackendServers implements Closeable {
  private static final int BACKLOG = 128;

  private final Map<String, HttpServer> servers = new HashMap<>();
  private final ExecutorService threads =
      Executors.newCachedThreadPool(
          work -> {
            Thread thread = new Thread(work, "backend");
            thread.setDaemon(true);
            return thread;
          });

  public void start(Farm.SimulatedBackend backend) throws IOException {
    byte[] body =
        FarmConfigChangeTestCase.backendAddressAndPort(backend).getBytes(StandardCharsets.US_ASCII);
    InetAddress address = InetAddress.getByName(backend.address());
    HttpServer server = HttpServer.create(new InetSocketAddress(address, backend.port()), BACKLOG);
    server.setExecutor(threads);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
          }
        });
    server.start();
    servers.put(FarmConfigChangeTestCase.backendAddressAndPort(backend), server);
  }

  /** Stops a backend's HTTP server, so that connections to it are refused. */
  void stop(Farm.SimulatedBackend backend) {
    HttpServer server = servers.remove(FarmConfigChangeTestCase.backendAddressAndPort(backend));
    if (server != null) {
      server.stop(0);
    }
  }

  @Override
  public void close() {
    servers.values().forEach(server -> server.stop(0));
    servers.clear();
    threads.shutdownNow();
  }
}
