package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.tls.Authority;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Tests with real daemons that {@code status} reports one member's fault on all members. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("commands")
class StatusFaultsTest {
  @TempDir static Path dir;
  private static DaemonCluster cluster;
  private TestClusterMember leader;
  private TestClusterMember standby;

  @BeforeAll
  static void start() {
    cluster = ClusterSpec.inDirectory(dir).enableTls().addFarm("f1", Farms.ONE_SERVICE).build();
    cluster.startPounds().start();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @BeforeEach
  void awaitHealthy() {
    leader = cluster.awaitLeader();
    standby = cluster.followers().get(0);
    cluster.members().forEach(each -> cluster.awaitThat("healthy", () -> isHealthy(each)));
  }

  private static boolean isHealthy(TestClusterMember member) {
    return member.status().stream()
        .flatMap(status -> StreamSupport.stream(status.path("warnings").spliterator(), false))
        .allMatch(warning -> warning.path("severity").asText().equals("notice"));
  }

  private static void awaitWarningText(TestClusterMember member, String text) {
    cluster.awaitThat(
        member.name() + " shows " + text,
        () ->
            member.status().filter(s -> s.path("warnings").toString().contains(text)).isPresent());
  }

  /** Returns the leader's status as one line. */
  private String awaitFaultOnAllMembers(TestClusterMember faulty, String code) {
    for (TestClusterMember member : cluster.members()) {
      awaitWarningText(member, member == faulty ? code : faulty.name() + " reports " + code);
    }
    ExternalCommand.ExitCodeAndOutput status = leader.runCtl("status");
    assertThat(status.exitCode()).isEqualTo(1);
    return status.stdout().replaceAll("\\s+", " ");
  }

  private void renewCertificate(int days) throws IOException {
    Path renewed = Files.createTempDirectory(dir, "renewed");
    Authority.open(dir.resolve("tls")).issue(standby.name(), days, renewed);
    for (String name : List.of(standby.name() + ".key", standby.name() + ".crt")) {
      Files.move(
          renewed.resolve(name), dir.resolve("tls").resolve(name), StandardCopyOption.ATOMIC_MOVE);
    }
  }

  @Test
  void expiringCertificateOfAStandbyShowsOnTheLeader() throws IOException {
    renewCertificate(2);
    awaitFaultOnAllMembers(standby, "certificate-expires");

    renewCertificate(100);
    awaitHealthy();
  }

  @Test
  void invalidConfigurationIsAFaultButDoesNotBlockAHandover() {
    standby.replaceInConfigFile("promotion {", "promotion { gate = stirct,");
    assertThat(awaitFaultOnAllMembers(standby, "restart-would-fail"))
        .contains("promotion.gate")
        .doesNotContain("stirct");
    assertThat(standby.runCtl("reload").exitCode()).isEqualTo(78);
    assertThat(standby.runCtl("status").stdout()).contains("stirct");

    standby.runCtl("switch", "master").assertSuccess();
    assertThat(cluster.awaitLeader()).isSameAs(standby);

    standby.replaceInConfigFile(" gate = stirct,", "");
    awaitHealthy();
  }

  @Test
  void stopIsAFaultUntilTheFarmIsShutDown() {
    standby.runCtl("stop", "http", "f1").assertSuccess();
    for (TestClusterMember member : cluster.members()) {
      awaitWarningText(member, leader.name() + " still accepts its clients");
    }
    assertThat(standby.runCtl("status").exitCode()).isEqualTo(1);

    cluster.members().forEach(member -> member.pound("f1").kill());
    awaitHealthy();
    assertThat(leader.runCtl("status").assertSuccess().stdout()).contains("unchecked");

    cluster.startPounds();
    standby.runCtl("start", "http", "f1").assertSuccess();
  }

  @Test
  void statusNamesTheMemberThatAWipedMemberWaitsFor() {
    TestClusterMember down = cluster.followers().get(1);
    standby.stop();
    down.stop();
    standby.deleteDataDirectory();
    standby.start();

    awaitWarningText(leader, "Start " + down.name() + ".");
    for (TestClusterMember member : List.of(leader, standby)) {
      assertThat(member.runCtl("status").stdout().replaceAll("\\s+", " "))
          .contains("cannot vote")
          .doesNotContain("cluster port", "can connect to", "disks");
    }
    down.start();
  }
}
