package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.system.FakePound;
import io.ssyncd.system.FarmStatusJson;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that the daemon reports malformed input from Pound, pound.cfg or an xt_recent table, keeps
 * running and loses no sessions.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BadInputTest {
  private static final Logger log = LoggerFactory.getLogger(BadInputTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final int SESSIONS = 200;

  @TempDir static Path dir;
  private static Path tables;
  private static Path oddConfig;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;

  @BeforeAll
  static void start() throws IOException {
    tables = Files.createDirectory(dir.resolve("xt_recent"));
    oddConfig = dir.resolve("another-copy-of-odd.cfg");
    cluster =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .addFarm("f1", Farms.THREE_SERVICES)
            .addFarm("odd", Farms.ONE_SERVICE)
            .enableXtRecentReplication()
            .addConfigLine("http.farms.odd.config = \"" + oddConfig + "\"")
            .addConfigLine("recent.proc-dir = \"" + tables + "\"")
            .build();
    leader = cluster.members().get(0);
    Files.copy(leader.poundConfig("odd"), oddConfig);
    leader.pound("f1").start();
    cluster.start();
    cluster.awaitThat(
        "the node leads", () -> leader.runCtl("show", "mode").stdout().equals("master\n"));
    cluster.awaitThat(
        "f1 is ingested", () -> FarmStatusJson.of(leader, "f1").path("ingesting").asBoolean());
    leader.pound("f1").simulateClientRequests("client-", SESSIONS);
    cluster.awaitSessionCount("f1", SESSIONS);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @AfterEach
  void assertOtherFarmStillReplicates() {
    assertThat(leader.isAlive()).isTrue();
    String client = "after-" + System.nanoTime();
    int before = leader.pound("f1").sessionCount();
    leader.pound("f1").runSimulatorCommand("request 0/0 " + client);
    cluster.awaitThat(
        "f1 goes on",
        () ->
            leader.status().orElseThrow().path("sessions").path("http").path("f1").asInt()
                == leader.pound("f1").sessions().size());
    assertThat(leader.pound("f1").sessionCount()).isEqualTo(before + 1);
  }

  @Test
  void countsGarbageFromPoundAndReconnects() throws IOException {
    log.info("-Dssyncd.seed={}", SEED);
    byte[] garbage = new byte[5_000];
    new Random(SEED).nextBytes(garbage);
    garbage[0] = 0;

    assertCountedAsMalformed(garbage);
  }

  @Test
  void reconnectsAfterTruncatedFrame() throws IOException {
    byte[] frame = add("odd", "client".getBytes(StandardCharsets.US_ASCII), "10.1.1.1");
    try (FakePound pound = FakePound.listenOn(leader.poundSocket("odd"))) {
      pound.sendOnConnectThenClose(java.util.Arrays.copyOf(frame, frame.length - 9));
      cluster.awaitThat("the daemon came back three times", () -> pound.connections() >= 3);
    }
  }

  /**
   * Regression test: both the writing code and the connecting code logged the failure every two
   * seconds.
   */
  @Test
  void doesNotLogEveryRetryAgainstABrokenPound() throws IOException {
    int before = failedWriteMessages().size();
    try (FakePound pound = FakePound.listenOn(leader.poundSocket("odd"))) {
      pound.sendOnConnectThenClose(new byte[0]);
      cluster.awaitThat("it was tried many times", () -> pound.connections() >= 8);
    }
    List<String> messages = failedWriteMessages();
    assertThat(messages).isNotEmpty();
    // The cause may alternate between a closed connection and a broken pipe, and each change is
    // logged.
    for (int i = before + 1; i < messages.size(); i++) {
      assertThat(messages.get(i)).isNotEqualTo(messages.get(i - 1));
    }
  }

  @Test
  void rejectsFramesWithEmptyKeyOrWrongFarm() throws IOException {
    assertCountedAsMalformed(add("odd", new byte[0], "10.1.1.1"));
    assertCountedAsMalformed(
        add("other", "client".getBytes(StandardCharsets.US_ASCII), "10.1.1.1"));
    assertThat(leader.status().orElseThrow().path("sessions").path("http").has("other")).isFalse();
  }

  @Test
  void staysConnectedAfterMaximumSizeFrame() throws IOException {
    byte[] key = "k".repeat(255).getBytes(StandardCharsets.US_ASCII);
    try (FakePound pound = FakePound.listenOn(leader.poundSocket("odd"))) {
      pound.sendOnConnect(add("odd", key, "1".repeat(255)));
      cluster.awaitThat("the daemon connected", () -> pound.connections() >= 1);
      pound.sendToAll(add("odd", "x".getBytes(StandardCharsets.US_ASCII), "10.1.1.1"));
      cluster.awaitThat(
          "it still listens", () -> FarmStatusJson.of(leader, "odd").path("connected").asBoolean());
    }
  }

  /** Runs first, because it counts the sessions of a farm to which another test adds one. */
  @Test
  @Order(1)
  void poundConfigErrorIsReportedWithLineAndBlocksWrites() throws IOException {
    String good = Files.readString(oddConfig);
    leader.pound("odd").start();
    try {
      leader.pound("odd").simulateClientRequests("client-", 5);
      cluster.awaitSessionCount("odd", 5);
      Files.writeString(oddConfig, good.replace("ListenHTTP", "# a comment\nListenHTPP"));
      cluster.awaitThat("status names the line", () -> warnings(leader).contains(oddConfig + ":"));
      leader.pound("odd").kill();
      leader.pound("odd").start();
      cluster.awaitThat(
          "the new Pound is connected",
          () -> FarmStatusJson.of(leader, "odd").path("connected").asBoolean());

      ExternalCommand.ExitCodeAndOutput write = leader.runCtl("write", "--force", "http", "odd");

      assertThat(write.exitCode()).isEqualTo(65);
      assertThat(write.stdout()).isEqualTo("error writing http session data\n");
      assertThat(write.stderr()).contains("no-configuration", "5");
      assertThat(leader.pound("odd").sessions()).isEmpty();
      cluster.awaitSessionCount("odd", 5);
    } finally {
      leader.pound("odd").kill();
      Files.writeString(oddConfig, good);
    }
  }

  @Test
  void countsMalformedXtRecentRowsAndIngestsValidOnes() throws IOException {
    Path fresh = tables.resolve("T1");
    Files.writeString(
        fresh,
        """
        src=192.0.2.1 ttl: 64 last_seen: 4295000000 oldest_pkt: 1 4295000000
        src=not.an.address ttl: 64 last_seen: 4295000000 oldest_pkt: 1 4295000000
        complete nonsense
        src=192.0.2.2 ttl: 64 last_seen: 4295000001 oldest_pkt: 99999999999999999999 4295000001
        src=192.0.2.3 ttl: 64 last_seen: 4295000002 oldest_pkt: 1 4295000002
        """);

    cluster.awaitThat(
        "the good rows are held",
        () ->
            leader.status().orElseThrow().path("sessions").path("recent").path("T1").asInt() >= 2);
    cluster.awaitThat(
        "the bad ones are counted",
        () -> FarmStatusJson.of(leader, "*").path("malformed").asLong() >= 2);
    assertThat(leader.runCtl("show", "recent").assertSuccess().stdout())
        .contains("192.0.2.1", "192.0.2.3");
  }

  private static void assertCountedAsMalformed(byte[] bytes) throws IOException {
    long before = FarmStatusJson.of(leader, "odd").path("malformed").asLong();
    try (FakePound pound = FakePound.listenOn(leader.poundSocket("odd"))) {
      pound.sendOnConnect(bytes);
      cluster.awaitThat("the daemon came back", () -> pound.connections() >= 2);
      cluster.awaitThat(
          "what is malformed is counted",
          () -> FarmStatusJson.of(leader, "odd").path("malformed").asLong() > before);
    }
  }

  /** Returns the logged failures to write to the broken Pound, without their timestamps. */
  private static List<String> failedWriteMessages() {
    return leader
        .readDaemonLog()
        .lines()
        .filter(line -> line.contains("http odd: The replicated records could not be restored"))
        .map(line -> line.substring(line.indexOf(' ')))
        .toList();
  }

  private static String warnings(TestClusterMember member) {
    StringBuilder texts = new StringBuilder();
    for (JsonNode warning : member.status().orElseThrow().path("warnings")) {
      texts.append(warning.path("text").asText()).append('\n');
    }
    return texts.toString();
  }

  private static byte[] add(String farm, byte[] key, String address) {
    ByteBuffer frame = ByteBuffer.allocate(1024).order(java.nio.ByteOrder.LITTLE_ENDIAN);
    frame.put((byte) 0xef).put((byte) 0xab).put((byte) 6).putShort((short) 5).put((byte) 2);
    frame.put((byte) farm.length()).put(farm.getBytes(StandardCharsets.US_ASCII));
    frame.putInt(0).putInt(0).putInt(0);
    frame.put((byte) key.length).put(key);
    frame.put((byte) address.length()).put(address.getBytes(StandardCharsets.US_ASCII));
    frame.putLong(System.currentTimeMillis() / 1000);
    return java.util.Arrays.copyOf(frame.array(), frame.position());
  }
}
