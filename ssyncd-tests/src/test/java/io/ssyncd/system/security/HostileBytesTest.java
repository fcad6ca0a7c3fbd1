package io.ssyncd.system.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ListeningSockets;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends malformed input to the Raft ports and the control socket of a running test cluster, which
 * must keep working with the same leader.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("security")
class HostileBytesTest {
  private static final Logger log = LoggerFactory.getLogger(HostileBytesTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final int CONNECTIONS = 1_000;
  private static final int CONNECT_MS = 5_000;
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(20);

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;
  private static long term;

  @BeforeAll
  static void start() {
    cluster = ClusterSpec.inDirectory(dir).build().start();
    leader = cluster.awaitLeader();
    term = termOf(leader);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @AfterEach
  void assertClusterIsUnaffected() {
    assertThat(cluster.runningMembers()).hasSize(3);
    assertThat(leader.runCtl("start", "http", "f9").assertSuccess().stdout())
        .contains("http farm added");
    cluster.awaitReplicatedStateConvergence();
    assertThat(cluster.awaitLeader()).isSameAs(leader);
    assertThat(termOf(leader)).isEqualTo(term);
    assertThat(leader.status().orElseThrow().path("quorum").asBoolean()).isTrue();
  }

  /** These six bytes crashed the C++ ssyncd. */
  @Test
  void survivesTruncatedLegacyFrameOnRaftPort() throws IOException {
    for (TestClusterMember member : cluster.members()) {
      for (int i = 0; i < 20; i++) {
        send(member, new byte[] {(byte) 0xef, (byte) 0xab, 6, 5, 0, 2});
      }
    }
  }

  @Test
  void survivesRandomBytesOnRaftPort() throws IOException {
    log.info("-Dssyncd.seed={}", SEED);
    Random random = new Random(SEED);
    for (TestClusterMember member : cluster.members()) {
      for (int i = 0; i < 20; i++) {
        byte[] noise = new byte[random.nextInt(1, 100_000)];
        random.nextBytes(noise);
        send(member, noise);
      }
    }
  }

  /**
   * The connections are all held open at once, so that they would exhaust any resource that they
   * share with member connections.
   */
  @Test
  void thousandUnauthenticatedConnectionsDoNotBlockMembers() throws IOException {
    log.info("-Dssyncd.seed={}", SEED);
    Random random = new Random(SEED);
    List<Socket> connections = new ArrayList<>();
    try {
      for (int i = 0; i < CONNECTIONS; i++) {
        byte[] noise = new byte[random.nextInt(1, 2_000)];
        random.nextBytes(noise);
        connections.add(connectAndSend(leader, noise));
      }
      assertThat(leader.runCtl("start", "http", "f8").assertSuccess().stdout())
          .contains("http farm");
      cluster.awaitReplicatedStateConvergence();
      TestClusterMember back = cluster.followers().get(0);
      back.kill();
      back.start();
      cluster.awaitReplicatedStateConvergence();
    } finally {
      for (Socket connection : connections) {
        connection.close();
      }
    }
  }

  @Test
  void hugeLengthFieldsDoNotExhaustMemory() throws IOException {
    long before = leader.daemonProcess().residentKb();
    for (int i = 0; i < 20; i++) {
      byte[] lengths = new byte[4096];
      java.util.Arrays.fill(lengths, (byte) 0x7f);
      send(leader, lengths);
    }
    assertThat(leader.daemonProcess().residentKb()).isLessThan(before + 100_000);
  }

  @Test
  void garbageOnTheControlSocketIsAnsweredWithAnError() throws IOException {
    log.info("-Dssyncd.seed={}", SEED);
    Random random = new Random(SEED);
    byte[] noise = new byte[512];
    random.nextBytes(noise);
    noise[511] = '\n';
    for (byte[] request :
        List.of(
            noise,
            "\n".getBytes(StandardCharsets.UTF_8),
            "{}\n".getBytes(StandardCharsets.UTF_8),
            "[1,2]\n".getBytes(StandardCharsets.UTF_8),
            "{\"verb\":\"write\"}\n".getBytes(StandardCharsets.UTF_8),
            "{\"verb\":\"start\",\"kind\":\"http\",\"scope\":\"../etc\"}\n"
                .getBytes(StandardCharsets.UTF_8),
            "{\"verb\":\"start\",\"kind\":\"http\",\"scope\":\"\\u001b[31m\"}\n"
                .getBytes(StandardCharsets.UTF_8),
            "{\"verb\":\"no such\\u0000thing\"}\n".getBytes(StandardCharsets.UTF_8),
            (" ".repeat(100_000) + "\n").getBytes(StandardCharsets.UTF_8),
            ("[".repeat(50_000) + "\n").getBytes(StandardCharsets.UTF_8))) {
      String response =
          new String(
              ControlSocketClient.sendRaw(leader.controlSocket(), request, RESPONSE_TIMEOUT),
              StandardCharsets.UTF_8);

      assertThat(response).contains("\"exit\":64").contains("\"error\":");
    }
  }

  @Test
  void rejectsFarmNameOf200Characters() {
    var result = leader.runCtl("start", "http", "f".repeat(200));

    assertThat(result.exitCode()).isEqualTo(64);
    assertThat(result.stderr()).containsPattern("1 to 26 .* 200");
  }

  @Test
  void daemonSocketsAreNotNeedlesslyExposed() throws IOException {
    for (TestClusterMember member : cluster.members()) {
      assertThat(Files.getPosixFilePermissions(member.controlSocket()).toString())
          .doesNotContain("OTHERS");
      assertThat(Files.getPosixFilePermissions(member.controlSocket().getParent()).toString())
          .doesNotContain("OTHERS");
      assertThat(ListeningSockets.of(member.daemonProcess().pid()))
          .as("TCP and UDP sockets of %s", member.name())
          .containsExactly("tcp " + member.host().address() + ":" + Host.PORT);
    }
  }

  private static void send(TestClusterMember member, byte[] bytes) throws IOException {
    connectAndSend(member, bytes).close();
  }

  /**
   * Connects to the Raft port from the member's own address, as another local user could, and sends
   * the bytes. Returns the open socket.
   */
  private static Socket connectAndSend(TestClusterMember member, byte[] bytes) throws IOException {
    Socket socket = new Socket();
    socket.bind(new InetSocketAddress(member.host().address(), 0));
    socket.connect(new InetSocketAddress(member.host().address(), Host.PORT), CONNECT_MS);
    try {
      socket.getOutputStream().write(bytes);
    } catch (IOException closed) {
      log.info("{} hung up: {}", member.name(), closed.toString());
    }
    return socket;
  }

  private static long termOf(TestClusterMember member) {
    return member.status().orElseThrow().path("term").asLong();
  }
}
