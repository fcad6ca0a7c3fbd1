package io.ssyncd.bench;

import com.sun.net.httpserver.HttpServer;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundProcess;
import io.ssyncd.testkit.PoundSessionSocketClient;
import io.ssyncd.testkit.PoundSimulatorProcess;
import io.ssyncd.testkit.PoundSyncFrame;
import io.ssyncd.testkit.TestClusterMember;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * A balancer's Pound that serves HTTP clients. It is the real Pound if {@code SSYNCD_POUND} is set.
 * Otherwise it is the Pound simulator behind an HTTP server that responds with the name of the
 * chosen backend.
 */
final class HttpServingPound implements AutoCloseable {
  private static final int BATCH_BYTES = 30_000;
  private static final int BACKLOG = 128;
  private static final Duration DUMP_TIMEOUT = Duration.ofMinutes(2);
  private static final Duration QUIET = Duration.ofMillis(300);

  /**
   * Serialises the session dumps of all instances, so that only one dump is in memory at a time.
   */
  private static final Object DUMP_LOCK = new Object();

  private final PoundProcess pound;
  private final @Nullable HttpServer http;
  private final ExecutorService httpExecutor = Executors.newSingleThreadExecutor();

  /** Returns whether the environment selects the real Pound binary instead of the simulator. */
  static boolean usesRealPound() {
    String binary = System.getenv(PoundProcess.REAL_POUND);
    return binary != null && !binary.isBlank();
  }

  /**
   * Starts Pound for the member, with its session socket in the directory that the member's daemon
   * watches.
   */
  HttpServingPound(NetworkNamespace host, TestClusterMember member, Farm farm)
      throws IOException, InterruptedException {
    if (usesRealPound()) {
      pound =
          host.callInNamespace(
              () -> PoundProcess.startReal(member.directory().resolve("pound"), farm));
      http = null;
    } else {
      PoundSimulatorProcess simulator =
          PoundSimulatorProcess.start(
              member.directory().resolve("pound"), farm, "--moves-buffer", Boolean.toString(true));
      pound = simulator;
      http = host.callInNamespace(() -> startHttpServer(simulator));
    }
  }

  private HttpServer startHttpServer(PoundSimulatorProcess simulator) throws IOException {
    Farm.SimulatedListener listener = simulator.farm().listeners().get(0);
    Farm.SimulatedService service = listener.services().get(0);
    HttpServer server =
        HttpServer.create(new InetSocketAddress(listener.address(), listener.port()), BACKLOG);
    server.setExecutor(httpExecutor);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            String cookie = exchange.getRequestHeaders().getFirst("Cookie");
            // A request without a cookie, such as keepalived's health check, gets status 503 and
            // creates no session.
            if (cookie == null) {
              exchange.sendResponseHeaders(503, -1);
              return;
            }
            String key = cookie.substring(service.id().length() + 1);
            int backend = Integer.parseInt(simulator.runCommand("request 0/0 " + key));
            byte[] name = backendNameBytes(service.backends().get(backend));
            exchange.sendResponseHeaders(200, name.length);
            exchange.getResponseBody().write(name);
          }
        });
    server.start();
    return server;
  }

  private static byte[] backendNameBytes(Farm.SimulatedBackend backend) {
    return FarmConfigChangeTestCase.backendAddressAndPort(backend)
        .getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * Writes the sessions to Pound's session socket, then requests a dump to verify that Pound holds
   * all of them.
   */
  void preloadSessions(List<PoundSyncFrame> sessions) throws IOException {
    String farm = pound.farm().name();
    try (PoundSessionSocketClient client =
        PoundSessionSocketClient.connect(pound.sessionSocket())) {
      ByteArrayOutputStream batch = new ByteArrayOutputStream();
      for (PoundSyncFrame session : sessions) {
        batch.writeBytes(session.encode());
        if (batch.size() > BATCH_BYTES) {
          client.send(batch.toByteArray());
          batch.reset();
        }
      }
      client.send(batch.toByteArray());
      synchronized (DUMP_LOCK) {
        int held = client.requestDump(farm, sessions.size(), DUMP_TIMEOUT, QUIET).size();
        if (held != sessions.size()) {
          throw new IOException("Pound holds " + held + " of " + sessions.size() + " sessions");
        }
      }
    }
  }

  /** Stops the HTTP server, if any, and kills Pound with SIGKILL. */
  @Override
  public void close() {
    if (http != null) {
      http.stop(0);
    }
    httpExecutor.shutdownNow();
    pound.close();
  }
}
