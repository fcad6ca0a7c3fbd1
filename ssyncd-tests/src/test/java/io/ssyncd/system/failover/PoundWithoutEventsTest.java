package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.PoundSessionSocketClient;
import io.ssyncd.testkit.PoundSyncFrame;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a Pound which accepts sessions but sends no session events does not stop the cluster
 * from replicating new sessions.
 */
@Tag("pound")
@ExtendWith(ShowsLogsOnFailure.class)
class PoundWithoutEventsTest {
  /**
   * More sessions than fit into the socket buffer, so that Pound is still sending its dump when the
   * test disconnects.
   */
  private static final int SESSIONS = 2_000;

  @TempDir Path dir;
  private DaemonCluster cluster;
  private TestClusterMember affectedMember;

  @BeforeEach
  void start() {
    cluster = ClusterSpec.inDirectory(dir).addFarm("f1", Farms.THREE_SERVICES).build();
    affectedMember = cluster.startPounds().start().awaitLeader();
    affectedMember.pound("f1").simulateClientRequests("client-", SESSIONS);
    cluster.awaitSessionCount("f1", SESSIONS);
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void leaderTransfersLeadershipWhileItsPoundSendsNoEvents() {
    affectedMember.kill();
    breakEventStream();
    cluster.awaitLeader();
    affectedMember.start();
    cluster.awaitThat("it is said that the Pound is deaf", () -> hasWarning("pound-deaf"));
    cluster.awaitThat("it has heard of the leader", this::leaderIsKnown);

    // The simulated Pound is a single process, so status must advise a restart instead of kill -9.
    ExternalCommand.ExitCodeAndOutput refused = affectedMember.runCtl("switch", "master");
    assertThat(refused.exitCode()).as(refused.stderr()).isEqualTo(75);
    assertThat(refused.stderr().replaceAll("\\s+", " ")).contains("(pound-deaf)", "--force");
    assertThat(affectedMember.runCtl("status").stdout())
        .contains("-> Restart that Pound")
        .doesNotContain("Run kill -9");
    affectedMember.runCtl("switch", "master", "--force").assertSuccess();
    cluster.awaitThat(
        "leadership is handed on",
        () -> affectedMember.readDaemonLog().contains("Handing leadership"));
    TestClusterMember successor = cluster.awaitLeader();
    assertThat(successor).isNotSameAs(affectedMember);
    successor.pound("f1").simulateClientRequests("after-", 10);
    cluster.awaitSessionCount("f1", SESSIONS + 10);

    affectedMember.pound("f1").kill();
    affectedMember.pound("f1").start();
    cluster.awaitThat(
        "the new Pound is heard", () -> !hasWarning("pound-deaf") && !hasWarning("not-ready"));
    affectedMember.runCtl("switch", "master").assertSuccess();
    assertThat(cluster.awaitLeader()).isSameAs(affectedMember);
    assertThat(affectedMember.pound("f1").sessions()).hasSize(SESSIONS + 10);
    assertThat(hasWarning("deaf-leads")).isFalse();
  }

  /**
   * Disconnects in the middle of a session dump, as a killed daemon would. Pound then stops sending
   * session events.
   */
  private void breakEventStream() {
    try (PoundSessionSocketClient client =
        PoundSessionSocketClient.connect(affectedMember.poundSocket("f1"))) {
      client.send(PoundSyncFrame.encodeDumpRequest("f1"));
      assertThat(client.read(1, Duration.ofSeconds(30))).isNotEmpty();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    cluster.awaitThat("Pound is deaf", affectedMember.pound("f1")::hasStoppedSendingEvents);
  }

  private boolean leaderIsKnown() {
    return affectedMember
        .status()
        .map(status -> status.path("members").findValuesAsText("state").contains("INGESTING"))
        .orElse(false);
  }

  private boolean hasWarning(String code) {
    return affectedMember
        .status()
        .map(status -> status.path("warnings").findValuesAsText("code").contains(code))
        .orElse(false);
  }
}
