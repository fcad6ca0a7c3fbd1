package io.ssyncd.pound.standin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.ConnectException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PoundSimulatorTest {
  private static final Farm.SimulatedBackend BACKEND = Farm.SimulatedBackend.of("10.0.0.1", 80);
  private static final byte[] SYNC = HexFormat.of().parseHex("efab06090001026631");

  @TempDir private Path directory;
  private final AdjustableClock clock = new AdjustableClock();

  private PoundSimulator start(Farm farm) throws IOException {
    return PoundSimulator.start(
        farm,
        directory,
        PoundSimulator.SimulatorOptions.DEFAULT.withClock(clock).withSweepInterval(Duration.ZERO));
  }

  private static Farm farm(String name, Farm.SimulatedService... services) {
    return new Farm(name, List.of(new Farm.SimulatedListener("127.0.0.1", 0, List.of(services))));
  }

  private static Farm.SimulatedService service(int ttl, int backends) {
    return new Farm.SimulatedService(
        "s",
        SimulatorSessionType.HEADER,
        "X",
        ttl,
        java.util.Collections.nCopies(backends, BACKEND));
  }

  private static byte[] key(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  private static SocketChannel connect(PoundSimulator pound) throws IOException {
    return SocketChannel.open(UnixDomainSocketAddress.of(pound.socket()));
  }

  private static String read(SocketChannel channel, int count) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(count);
    while (bytes.hasRemaining() && channel.read(bytes) >= 0) {
      // Blocks until the buffer is full or the stream ends.
    }
    return HexFormat.of().formatHex(bytes.array());
  }

  @Test
  void multipleSimulatorsRunInOneJvm() throws IOException {
    try (PoundSimulator one = start(farm("one", service(60, 2)));
        PoundSimulator two = start(farm("two", service(60, 2)))) {
      one.generateTraffic(1_000, "a");
      two.generateTraffic(10, "a");

      assertThat(one.sessionCount()).isEqualTo(1_000);
      assertThat(two.sessionCount()).isEqualTo(10);
      assertThat(one.socket()).isNotEqualTo(two.socket());
    }
  }

  @Test
  void crashClosesConnectionsAndReportsCause() throws Exception {
    PoundSimulator pound = start(farm("f1", service(60, 2)));
    try (SocketChannel client = connect(pound)) {
      client.write(ByteBuffer.wrap(HexFormat.of().parseHex("ff".repeat(40))));

      assertThat(pound.crashReasonFuture().get(10, TimeUnit.SECONDS)).contains("bytes of a frame");
      assertThat(client.read(ByteBuffer.allocate(1))).isNegative();
    }
    assertThat(pound.isAlive()).isFalse();
    assertThatThrownBy(pound::sessionCount).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> connect(pound)).isInstanceOf(ConnectException.class);
    assertThat(Files.exists(pound.socket())).isTrue();
    pound.close();
  }

  @Test
  void closeStopsAllThreads() throws IOException {
    PoundSimulator pound = start(farm("threads", service(60, 2)));
    pound.close();

    Awaitility.await()
        .until(
            () ->
                Thread.getAllStackTraces().keySet().stream()
                    .noneMatch(t -> t.getName().contains("threads") && t.isAlive()));
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void restartClearsSessionsAndReenablesBackends() throws IOException {
    try (PoundSimulator pound = start(farm("f1", service(60, 1)));
        SocketChannel client = connect(pound)) {
      Awaitility.await().until(() -> pound.stats().connections() == 1);
      pound.setBackendDisabled(0, 0, 0, true);
      pound.routeClientRequestToBackend(0, 0, key("nobody serves this"));
      assertThat(pound.sessionCount()).isZero();

      pound.restartWorker();

      assertThat(client.read(ByteBuffer.allocate(1))).isNegative();
      pound.routeClientRequestToBackend(0, 0, key("a"));
      assertThat(pound.sessionCount()).isEqualTo(1);
    }
  }

  @Test
  void aRequestGoesToTheBackendOfItsSession() throws IOException {
    try (PoundSimulator pound = start(farm("f1", service(60, 3)))) {
      pound.addSession(0, 0, key("a"), 2);
      pound.addSession(0, 0, key("b"), 1);
      assertThat(pound.routeClientRequestToBackend(0, 0, key("a"))).isEqualTo(2);
      assertThat(pound.routeClientRequestToBackend(0, 0, key("b"))).isEqualTo(1);
    }
  }

  @Test
  void farmNamesThatCorruptPoundsMemoryAreRefused() {
    assertThatThrownBy(() -> start(farm("f".repeat(27), service(60, 1))))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("27 bytes");
  }

  @Test
  void idleSessionExpiresOnlyAfterItsTtl() throws IOException {
    try (PoundSimulator pound = start(farm("f1", service(60, 1)))) {
      clock.set(1_000);
      pound.routeClientRequestToBackend(0, 0, key("old"));
      clock.set(1_060);
      pound.routeClientRequestToBackend(0, 0, key("young"));
      assertThat(pound.expireSessions()).isZero();
      clock.set(1_061);
      assertThat(pound.expireSessions()).isEqualTo(1);
      assertThat(pound.sessions()).extracting(SimulatedSession::keyText).containsExactly("young");
    }
  }

  @Test
  void expirySweepRunsPeriodically() throws IOException {
    PoundSimulator.SimulatorOptions often =
        PoundSimulator.SimulatorOptions.DEFAULT
            .withClock(clock)
            .withSweepInterval(Duration.ofMillis(20));
    try (PoundSimulator pound =
        PoundSimulator.start(farm("f1", service(60, 1)), directory, often)) {
      pound.routeClientRequestToBackend(0, 0, key("a"));
      clock.advance(62);

      Awaitility.await().until(() -> pound.sessionCount() == 0);
    }
  }

  @Test
  void serviceCreatesNoSessionsWhenStickinessIsOffOrTtlIsNegative() throws IOException {
    Farm.SimulatedService none =
        new Farm.SimulatedService("n", SimulatorSessionType.NONE, "", 0, List.of(BACKEND));
    try (PoundSimulator pound = start(farm("f1", none, service(-1, 1)))) {
      pound.routeClientRequestToBackend(0, 0, key("a"));
      pound.routeClientRequestToBackend(0, 1, key("a"));

      assertThat(pound.sessionCount()).isZero();
      assertThatThrownBy(() -> pound.generateTraffic(1, "t")).hasMessageContaining("no service");
    }
  }

  @Test
  void newSessionsAvoidDisabledAndDeadBackendsButExistingOnesRemain() throws IOException {
    try (PoundSimulator pound = start(farm("f1", service(60, 3)))) {
      pound.addSession(0, 0, key("stays"), 1);
      pound.setBackendDisabled(0, 0, 1, true);
      pound.markBackendDeadAndDeleteSessions(0, 0, 2);
      pound.generateTraffic(200, "t");

      assertThat(pound.sessions())
          .filteredOn(s -> s.keyText().startsWith("t"))
          .hasSize(200)
          .allMatch(s -> s.backend() == 0);
      assertThat(pound.refreshSession(0, 0, key("stays"))).isTrue();
      pound.reviveBackend(0, 0, 2);
      pound.generateTraffic(400, "u");
      assertThat(pound.sessions()).anyMatch(s -> s.backend() == 2);
    }
  }

  @Test
  void sessionsOfGlobalServiceAppearInEventsButNotInDump() throws IOException {
    Farm farm =
        new Farm(
            "f1",
            farm("f1", service(60, 1)).listeners(),
            List.of(
                new Farm.SimulatedService(
                    "g",
                    SimulatorSessionType.HEADER,
                    "X",
                    60,
                    List.of(Farm.SimulatedBackend.of("10.0.0.9", 80)))));
    try (PoundSimulator pound = start(farm);
        SocketChannel client = connect(pound)) {
      clock.set(1);
      client.write(ByteBuffer.wrap(SYNC));
      Awaitility.await().until(() -> pound.stats().listening());

      pound.routeClientRequestToBackend(-1, 0, key("a"));

      assertThat(read(client, 40))
          .isEqualTo(
              "efab06050002026631"
                  + "000000000000000000000000"
                  + "0161"
                  + "0831302e302e302e39"
                  + "0100000000000000");
      assertThat(pound.sessions()).isEmpty();
      assertThat(pound.sessionCount()).isEqualTo(1);
    }
  }

  @Test
  void sessionOnEmergencyBackendHasBackendIndexZero() throws IOException {
    Farm.SimulatedService service =
        new Farm.SimulatedService(
            "s",
            SimulatorSessionType.HEADER,
            "X",
            60,
            List.of(BACKEND),
            Farm.SimulatedBackend.of("10.0.0.7", 80));
    try (PoundSimulator pound = start(farm("f1", service))) {
      clock.set(9);
      pound.simulateEmergencyBackendResponse(0, 0, key("a"));

      assertThat(pound.sessions())
          .containsExactly(new SimulatedSession(0, 0, 0, key("a"), "10.0.0.7", 9));
      assertThat(pound.deleteSessionsOfBackend(0, 0, 0)).isZero();
    }
  }

  @Test
  void rateLimitedTrafficReusesSessionKeys() throws Exception {
    try (PoundSimulator pound = start(farm("f1", service(60, 2), service(60, 2)))) {
      long made =
          pound
              .startSteadyTraffic(2_000, Duration.ofMillis(500), "r", 50)
              .get(20, TimeUnit.SECONDS);

      assertThat(made).isEqualTo(1_000);
      assertThat(pound.sessionCount()).isEqualTo(50);
      assertThatThrownBy(() -> pound.startSteadyTraffic(0, Duration.ofSeconds(1), "r", 1))
          .isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void digestDependsOnSessionContentButNotOrder() throws IOException {
    try (PoundSimulator one = start(farm("one", service(60, 2)));
        PoundSimulator two = start(farm("two", service(60, 2)))) {
      clock.set(5);
      for (int i = 0; i < 100; i++) {
        one.addSession(0, 0, key("k" + i), 1);
        two.addSession(0, 0, key("k" + (99 - i)), 1);
      }
      assertThat(one.digestOfSessions()).isEqualTo(two.digestOfSessions()).hasSize(32);
      clock.set(6);
      two.refreshSession(0, 0, key("k7"));
      assertThat(one.digestOfSessions()).isNotEqualTo(two.digestOfSessions());
    }
  }
}
