package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.LogUnavailableException;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

/**
 * Tests that a member in maintenance mode keeps replicating but never serves, whatever happens to
 * the other members.
 */
class MaintenanceModeTest extends PromotionFixture {
  /** Puts the member into maintenance mode and waits until all members report it. */
  private void enterMaintenance(String name) throws Exception {
    cluster.node(name).takeOutOfService(true);
    time.awaitThat(
        () ->
            cluster.nodes.keySet().stream()
                .allMatch(each -> hasMaintenanceWarning(each, name + " is in maintenance mode")));
  }

  private boolean hasMaintenanceWarning(String name, String text) {
    return cluster.node(name).status().warnings().stream()
        .filter(warning -> warning.code().equals("out-of-service"))
        .anyMatch(warning -> warning.text().contains(text));
  }

  private void awaitHandoverFrom(String name) {
    time.awaitThat(() -> !name.equals(cluster.log.leader()));
    cluster.awaitState(cluster.log.leader(), NodeState.INGESTING);
    cluster.awaitState(name, NodeState.FOLLOWER);
  }

  @Test
  void memberInMaintenanceHandsOverEachTimeItIsElected() throws Exception {
    startWithSessionsOnLeaderA(1);
    enterMaintenance("a");
    awaitHandoverFrom("a");
    time.awaitThat(() -> cluster.readTrackValue("a").equals("-254"));
    assertThat(cluster.node("a").status().address().trackWhy()).contains("maintenance");

    cluster.log.elect("a");
    awaitHandoverFrom("a");
    time.awaitThat(() -> !"a".equals(cluster.node("a").table().ingester()));
    assertThat(cluster.log.transfers()).isNotEmpty().doesNotContain("a");

    cluster.farmEndpoint(cluster.log.leader()).putRecord(session("later", 5_000));
    cluster.awaitSessionCount("a", 2);
  }

  @Test
  void refusesHandoverToMemberInMaintenance() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    enterMaintenance("b");
    for (String queriedMember : new String[] {"a", "b"}) {
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> time.await(cluster.node(queriedMember).transfer("b")))
          .withCauseInstanceOf(LogUnavailableException.class)
          .withMessageContaining("ssyncdctl maintenance off");
    }
    time.await(cluster.node("a").transfer(null));
    assertThat(cluster.log.leader()).isEqualTo("c");
  }

  @Test
  void maintenanceModeSurvivesRestartUntilTurnedOff() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    enterMaintenance("b");
    cluster.stop("b");
    cluster.start("b");
    assertThat(cluster.node("b").isOutOfService()).isTrue();
    assertThat(cluster.readTrackValue("b")).isEqualTo("-254");

    enterMaintenance("a");
    enterMaintenance("c");
    cluster.log.elect("b");
    time.awaitThat(() -> hasMaintenanceWarning("b", "No member serves"));
    time.awaitThat(() -> hasMaintenanceWarning("a", "b is in maintenance mode. It is the leader"));
    assertThat(cluster.node("b").status().state()).isEqualTo(NodeState.ELECTED);

    cluster.node("b").takeOutOfService(false);
    cluster.awaitState("b", NodeState.INGESTING);
    time.awaitThat(() -> cluster.readTrackValue("b").equals("100"));
    time.awaitThat(() -> !hasMaintenanceWarning("a", "b is in maintenance mode"));
  }
}
