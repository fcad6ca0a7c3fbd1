package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.PATIENCE;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests configuration changes that are applied to a running member. */
class NodeReconfigurationTest extends PromotionFixture {
  private void exchange(String name, boolean again) {
    SyncNode node = cluster.node(name);
    node.exchange(cluster.config(name), node.kinds(), feed -> again && feed.equals(F1));
  }

  @Test
  void reloadReopensChangedFarmAndIngestsAddedFarm() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.feeds = List.of(F1, F2);
    exchange("a", true);
    await().atMost(PATIENCE).until(() -> cluster.hosts.get("a").count(F1) == 2);
    await().atMost(PATIENCE).until(() -> cluster.f1("a").localRecords.size() == 3);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.node("a").wantedFeeds()).containsExactly(F1, F2);

    cluster.f1("a").putRecord(session("new", 5_000));
    cluster.endpoint("a", F2).putRecord(ScriptedEndpoint.session("f2", "other", 5_000));
    cluster.awaitCounts(5);

    cluster.feeds = List.of(F2);
    exchange("a", false);
    await()
        .atMost(PATIENCE)
        .until(
            () ->
                cluster.node("a").status().feeds().stream()
                    .noneMatch(status -> status.feed().equals(F1)));
    assertThat(cluster.hosts.get("a").count(F2)).as("the other one is left alone").isEqualTo(1);
  }

  @Test
  void reloadCanRaiseReachedRecordLimit() throws Exception {
    cluster.limits = new NodeConfig.Limits(1, 1);
    startWithSessionsOnLeaderA(1);
    cluster.f1("a").putRecord(session("refused", 5_000));
    await().atMost(PATIENCE).until(() -> cluster.hasWarning("a", WarningCode.TABLE_FULL));

    cluster.limits = new NodeConfig.Limits(10, 10);
    exchange("a", false);
    cluster.awaitCounts(2);
    assertThat(cluster.hasWarning("a", WarningCode.TABLE_FULL)).isFalse();
  }
}
