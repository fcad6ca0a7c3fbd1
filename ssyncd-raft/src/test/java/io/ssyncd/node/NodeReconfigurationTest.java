package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests configuration changes that are applied to a running member. */
class NodeReconfigurationTest extends PromotionFixture {
  private void reloadConfig(String name, boolean reopenFarmF1) {
    SyncNode node = cluster.node(name);
    node.exchange(cluster.config(name), node.kinds(), feed -> reopenFarmF1 && feed.equals(F1));
  }

  @Test
  void configReloadReopensChangedFarmAndReplicatesNewFarm() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.feeds = List.of(F1, F2);
    reloadConfig("a", true);
    time.awaitThat(() -> cluster.hosts.get("a").count(F1) == 2);
    time.awaitThat(() -> cluster.farmEndpoint("a").localRecords.size() == 3);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.node("a").wantedFeeds()).containsExactly(F1, F2);

    cluster.farmEndpoint("a").putRecord(session("new", 5_000));
    cluster.endpoint("a", F2).putRecord(ScriptedEndpoint.session("f2", "other", 5_000));
    cluster.awaitSessionCountOnAll(5);

    cluster.feeds = List.of(F2);
    reloadConfig("a", false);
    time.awaitThat(
        () ->
            cluster.node("a").status().feeds().stream()
                .noneMatch(status -> status.feed().equals(F1)));
    assertThat(cluster.hosts.get("a").count(F2)).as("the other one is left alone").isEqualTo(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void changeOfAClosedFarmDoesNotUndoAPurge(boolean purgePrecedesReload) throws Exception {
    startWithSessionsOnLeaderA(0);
    cluster.farmEndpoint("a").putRecord(session("k", 1_000));
    cluster.awaitSessionCountOnAll(1);
    cluster.log.holdProposals("a");
    cluster.farmEndpoint("a").putRecord(session("k", 2_000));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    Runnable reload =
        () -> {
          reloadConfig("a", true);
          time.awaitThat(() -> cluster.hosts.get("a").count(F1) == 2);
        };

    if (!purgePrecedesReload) {
      reload.run();
    }
    assertThat(cluster.node("b").purge(record -> true, /* dryRun= */ false)).isNotNull();
    if (purgePrecedesReload) {
      reload.run();
    }
    cluster.log.releaseProposals("a");
    time.runFor(TestCluster.SETTLE_TIME);

    assertThat(cluster.node("b").table().get(session("k", 0).key())).isNull();
  }

  @Test
  void reloadPreparesFactoriesOnTheCallingThreadBeforeOpeningEndpoints() throws Exception {
    startWithSessionsOnLeaderA(1);
    SyncNode node = cluster.node("a");
    EndpointFactory real =
        node.kinds().stream().filter(kind -> kind.kind() == F1.kind()).findFirst().orElseThrow();
    List<String> calls = new CopyOnWriteArrayList<>();
    EndpointFactory recording =
        new EndpointFactory() {
          @Override
          public Kind kind() {
            return real.kind();
          }

          @Override
          public void prepareToOpen() {
            calls.add("prepare on " + Thread.currentThread().getName());
          }

          @Override
          public Endpoint open(Feed feed) {
            calls.add("open");
            return real.open(feed);
          }
        };

    node.exchange(cluster.config("a"), List.of(recording), F1::equals);

    time.awaitThat(() -> calls.contains("open"));
    assertThat(calls).containsExactly("prepare on " + Thread.currentThread().getName(), "open");
  }

  @Test
  void raisingRecordLimitReplicatesPreviouslyRejectedSession() throws Exception {
    cluster.limits = new NodeConfig.Limits(1, 1);
    startWithSessionsOnLeaderA(1);
    cluster.farmEndpoint("a").putRecord(session("refused", 5_000));
    time.awaitThat(() -> cluster.hasWarning("a", "table-full"));

    cluster.limits = new NodeConfig.Limits(10, 10);
    reloadConfig("a", false);
    cluster.awaitSessionCountOnAll(2);
    assertThat(cluster.hasWarning("a", "table-full")).isFalse();
  }
}
