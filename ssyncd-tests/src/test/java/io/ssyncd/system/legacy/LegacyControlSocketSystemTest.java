package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.LegacyMasterSimulator;
import io.ssyncd.testkit.ProtocolCaptures;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests {@code control.legacy-socket} by replaying requests captured between the C++ ssyncd and its
 * control tool, in order, and expecting the captured responses.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("legacy")
class LegacyControlSocketSystemTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final String BACKEND = "10.0.0.1";
  private static final Pattern LINE =
      Pattern.compile("(\\S+ \\S+(?: \\S+)?) +req=([0-9a-f ]+) resp='(.*)' rc=0 stdout=.*");

  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private static TestClusterMember leader;
  private static TestClusterMember follower;

  /** A captured legacy request and its response. */
  private record Exchange(String command, byte[] request, String response) {}

  @BeforeAll
  static void start() throws IOException {
    Files.createDirectory(dir.resolve("proc"));
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .addFarm(capturedFarm())
            .addConfigLine("recent.proc-dir = \"" + dir.resolve("proc") + "\"");
    for (String name : List.of("lb1", "lb2", "lb3")) {
      spec.addMemberConfigLine(
          name, "control.legacy-socket = \"" + dir.resolve(name + ".old") + "\"");
    }
    cluster = spec.build();
    // Remove the farm from the configuration, because a replayed legacy command must start it.
    cluster
        .members()
        .forEach(
            member ->
                member.replaceInConfigFile(
                    "\"f1\" { config = \"" + member.poundConfig("f1") + "\" }", ""));
    leader = cluster.startPounds().start().awaitLeader();
    follower = cluster.followers().get(0);
  }

  /**
   * Returns a farm that has the backend of the captured session. Without that backend, a member
   * would report that it is unprepared for a failover, and leadership could move.
   */
  private static Farm capturedFarm() {
    Farm.SimulatedService service =
        new Farm.SimulatedService(
            "s0",
            SimulatorSessionType.HEADER,
            "X-Session",
            99_999_999,
            List.of(Farm.SimulatedBackend.of(BACKEND, 80)));
    return new Farm("f1", List.of(new Farm.SimulatedListener("127.0.0.1", 0, List.of(service))));
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static List<Exchange> readCapturedExchanges() {
    List<Exchange> all = new ArrayList<>();
    String text =
        new String(
            ProtocolCaptures.readTestVectorFile(ProtocolCaptures.CONTROL_PROTOCOL),
            StandardCharsets.UTF_8);
    for (String line : text.lines().toList()) {
      Matcher form = LINE.matcher(line);
      assertThat(form.matches()).as(line).isTrue();
      all.add(
          new Exchange(
              form.group(1).strip(),
              HexFormat.of().parseHex(form.group(2).replace(" ", "")),
              form.group(3).replace("\\n", "\n").replace("\\t", "\t")));
    }
    return all;
  }

  private static String sendRequest(TestClusterMember member, byte[] request) throws IOException {
    Path socket = dir.resolve(member.name() + ".old");
    return new String(
        ControlSocketClient.sendRaw(socket, request, TIMEOUT), StandardCharsets.ISO_8859_1);
  }

  /**
   * Sends write commands to a follower, because the leader is ingesting from its Pound. All other
   * commands go to the leader.
   */
  private static TestClusterMember targetMember(Exchange exchange) {
    return exchange.command().startsWith("write") ? follower : leader;
  }

  @Test
  void replayedLegacyRequestsGetTheCapturedResponses() throws IOException {
    List<Exchange> captured = readCapturedExchanges();
    assertThat(captured).hasSize(14);
    Exchange startRecent =
        captured.stream().filter(e -> e.command().equals("start recent")).findFirst().orElseThrow();
    for (Exchange exchange : captured) {
      if (exchange.command().equals("show http")) {
        importCapturedSession();
      }
      if (exchange.command().equals("write recent")) {
        assertThat(sendRequest(leader, startRecent.request())).isEmpty();
        cluster.awaitThat("everywhere", () -> follower.runCtl("write", "recent").exitCode() == 0);
      }
      assertThat(sendRequest(targetMember(exchange), exchange.request()))
          .as(exchange.command())
          .isEqualTo(exchange.response());
    }
    assertThat(sendRequest(follower, HexFormat.of().parseHex("efab07060011"))).isEqualTo("backup");
    assertThat(sendRequest(leader, HexFormat.of().parseHex("efab0709000c025431")))
        .isEqualTo("table doesn't exist");

    TestClusterMember last = follower;
    assertThat(sendRequest(last, HexFormat.of().parseHex("efab07060012"))).isEmpty();
    cluster.awaitThat("it quits", () -> !last.isAlive());
    assertThat(dir.resolve(last.name() + ".old")).doesNotExist();
  }

  private static void importCapturedSession() {
    try (LegacyMasterSimulator legacyMaster = LegacyMasterSimulator.listenOn("127.0.0.1")) {
      legacyMaster.putSession("f1", 0, 0, 0, "alpha", BACKEND, 1795230000L);
      leader.runCtl("import", legacyMaster.hostAndPort()).assertSuccess();
    }
    cluster.awaitRecordCount("http", "f1", 1);
    cluster.awaitThat(
        "the follower's Pound accepts the session",
        () -> follower.runCtl("write", "http").exitCode() == 0);
  }
}
