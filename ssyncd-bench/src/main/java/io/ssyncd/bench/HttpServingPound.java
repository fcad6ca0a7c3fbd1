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
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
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

  /** The control command "add session" of Pound 2.8a.15. */
  private static final int ADD_SESSION = 8;

  /** Four native ints (command, listener, service, backend), then the key. */
  private static final int COMMAND_BYTES = 4 * Integer.BYTES + 128;

  private final Path controlSocket;
  private final PoundProcess pound;
  private final @Nullable HttpServer http;
  private final ExecutorService httpExecutor = Executors.newSingleThreadExecutor();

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
    controlSocket = member.poundSocket(farm.name()).resolveSibling("pound.ctl");
    // A killed Pound leaves its sockets behind.
    Files.deleteIfExists(controlSocket);
    Files.deleteIfExists(member.poundSocket(farm.name()));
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

  /** Writes the sessions to Pound, then requests a dump to verify that Pound holds all of them. */
  void preloadSessions(List<PoundSyncFrame> sessions) throws IOException {
    String farm = pound.farm().name();
    if (usesRealPound()) {
      addThroughControlSocket(sessions);
    }
    try (PoundSessionSocketClient client =
        PoundSessionSocketClient.connect(pound.sessionSocket())) {
      if (!usesRealPound()) {
        writeToSessionSocket(client, sessions);
      }
      synchronized (DUMP_LOCK) {
        int held = client.requestDump(farm, sessions.size(), DUMP_TIMEOUT, QUIET).size();
        if (held != sessions.size()) {
          throw new IOException("Pound holds " + held + " of " + sessions.size() + " sessions");
        }
      }
    }
  }

  private static void writeToSessionSocket(
      PoundSessionSocketClient client, List<PoundSyncFrame> sessions) throws IOException {
    ByteArrayOutputStream batch = new ByteArrayOutputStream();
    for (PoundSyncFrame session : sessions) {
      batch.writeBytes(session.encode());
      if (batch.size() > BATCH_BYTES) {
        client.send(batch.toByteArray());
        batch.reset();
      }
    }
    client.send(batch.toByteArray());
  }

  /** Adds sessions to the first service. This is many times faster than the session socket. */
  private void addThroughControlSocket(List<PoundSyncFrame> sessions) throws IOException {
    UnixDomainSocketAddress address = UnixDomainSocketAddress.of(controlSocket);
    int remaining = sessions.size();
    for (PoundSyncFrame session : sessions) {
      ByteBuffer command = ByteBuffer.allocate(COMMAND_BYTES).order(ByteOrder.nativeOrder());
      command
          .putInt(ADD_SESSION)
          .putInt(0)
          .putInt(0)
          .putInt(Math.toIntExact(session.backend()))
          .put(session.key());
      try (SocketChannel connection = SocketChannel.open(address)) {
        connection.write(command.clear());
        // Pound executes the commands in order, and closes each connection afterwards.
        if (--remaining == 0 && connection.read(command.clear()) >= 0) {
          throw new IOException("Pound responded to a new session, so it is not release 2.8a.15");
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
