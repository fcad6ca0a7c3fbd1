package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry.Operation;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/**
 * Tests a new leader's promotion when writes to the local proxy or kernel fail, are slow, or are
 * partly refused.
 */
class PromotionSinksTest extends PromotionFixture {
  @Test
  void newLeaderRetriesFailedWriteToPoundBeforeReplicating() throws Exception {
    cluster.feeds = List.of(F1, F2);
    cluster.startAll();
    setPoundUnreachableOnAllMembers(true);
    cluster.log.elect("a");
    time.awaitThat(
        () ->
            cluster.endpoint("a", F2).count("wrote") == 1
                && cluster.farmEndpoint("a").count("write") > 3);
    NodeStatus status = cluster.node("a").status();
    assertThat(status.state()).isEqualTo(NodeState.WRITING);
    assertThat(cluster.hasWarning("a", "sink-failed")).isTrue();
    assertThat(cluster.endpoint("a", F2).ingesting()).isFalse();
    setPoundUnreachableOnAllMembers(false);
    cluster.awaitState("a", NodeState.INGESTING);
    time.awaitThat(() -> !cluster.hasWarning("a", "sink-failed"));
    assertThat(cluster.farmEndpoint("a").ingesting()).isTrue();
  }

  @Test
  void restoreTimeoutOfOneFarmDoesNotBlockOtherFarms() throws Exception {
    cluster.feeds = List.of(F1, F2);
    cluster.deadline = Duration.ofMillis(300);
    cluster.startAll();
    setPoundUnreachableOnAllMembers(true);
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.endpoint("a", F2).ingesting());
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.farmEndpoint("a").ingesting()).isFalse();
    assertThat(cluster.node("a").status().warnings())
        .filteredOn(warning -> warning.code().equals("promotion-late"))
        .singleElement()
        .satisfies(late -> assertThat(late.text()).contains("http f1", "up to 0 "));
    time.awaitThat(() -> cluster.readTrackValue("a").equals("50"));
    cluster.endpoint("a", F2).putRecord(ScriptedEndpoint.session("f2", "k", 1));
    cluster.awaitSessionCountOnAll(1);
    setPoundUnreachableOnAllMembers(false);
    time.awaitThat(() -> cluster.farmEndpoint("a").ingesting());
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
    assertThat(cluster.endpoint("a", F2).count("start")).isEqualTo(1);
    assertThat(cluster.hasWarning("a", "promotion-late")).isFalse();
  }

  @Test
  void promotionWaitsPastDeadlineIfNoFarmIsRestored() throws Exception {
    cluster.deadline = Duration.ofMillis(100);
    cluster.startAll();
    setPoundUnreachableOnAllMembers(true);
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.readTrackValue("a").equals("50"));
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.WRITING);
    assertThat(cluster.farmEndpoint("a").ingesting()).isFalse();
  }

  @Test
  void quorumLossPausesReplicationDuringIncompleteRestore() throws Exception {
    cluster.feeds = List.of(F1, F2);
    cluster.deadline = Duration.ofMillis(100);
    cluster.startAll();
    setPoundUnreachableOnAllMembers(true);
    cluster.electAndAwaitIngest("a");
    cluster.log.isolate("b");
    cluster.log.isolate("c");
    cluster.awaitState("a", NodeState.WRITING);
    assertThat(cluster.endpoint("a", F2).ingesting()).isFalse();
    cluster.log.heal("b");
    cluster.awaitState("a", NodeState.INGESTING);
  }

  @Test
  void leaderRestoresXtRecentEvenIfWriteToPoundHangs() throws Exception {
    cluster.feeds = List.of(F1, F2, Feed.RECENT);
    cluster.deadline = Duration.ofMillis(300);
    CompletableFuture<Void> gate = new CompletableFuture<>();
    cluster.hosts.get("a").prepare(F1).gate = gate;
    cluster.startAll();
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.endpoint("a", F2).count("wrote") == 1);
    time.awaitThat(() -> cluster.endpoint("a", Feed.RECENT).count("wrote") == 1);
    assertThat(cluster.farmEndpoint("a").count("wrote")).isZero();
    gate.complete(null);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.farmEndpoint("a").count("write")).isEqualTo(1);
  }

  @Test
  void newLeaderRestoresPoundBeforeTheKernel() throws Exception {
    cluster.feeds = List.of(Feed.RECENT, F1);
    CompletableFuture<Void> gate = new CompletableFuture<>();
    cluster.hosts.get("a").prepare(F1).gate = gate;
    cluster.startAll();
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.farmEndpoint("a").count("write") == 1);
    assertThat(cluster.endpoint("a", Feed.RECENT).events).isEmpty();
    gate.complete(null);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.endpoint("a", Feed.RECENT).events)
        .containsExactly("write", "wrote", "start");
  }

  @Test
  void newLeaderReplicatesEvenIfPoundRejectsSomeSessions() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").refusals = 2;
    cluster.electAndAwaitIngest("b");
    NodeStatus.FeedStatus feed = cluster.node("b").status().feeds().get(0);
    assertThat(feed.sink().state()).isEqualTo("PARTIAL");
    assertThat(feed.sink().lastReports().get(0).refused()).isEqualTo(2);
    assertThat(cluster.hasWarning("b", "sink-partial")).isTrue();
  }

  @Test
  void clearingSessionsRemovesPartialWriteWarning() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").refusals = 2;
    cluster.electAndAwaitIngest("b");
    assertThat(cluster.hasWarning("b", "sink-partial")).isTrue();

    time.await(cluster.node("b").execute(new Operation.Clear(Kind.HTTP, null)));

    time.awaitThat(() -> !cluster.hasWarning("b", "sink-partial"));
    assertThat(cluster.node("b").status().feeds().get(0).sink().state()).isEqualTo("VERIFIED");
  }

  @Test
  void clearsRestoreWarningsWhenLeaderBecomesFollower() throws Exception {
    cluster.feeds = List.of(F1, F2);
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").refusals = 2;
    for (String name : List.of("a", "b", "c")) {
      cluster.endpoint(name, F2).unreachable = true;
    }
    cluster.log.elect("b");
    time.awaitThat(() -> cluster.hasWarning("b", "sink-failed"));
    time.awaitThat(() -> cluster.hasWarning("b", "sink-partial"));

    cluster.log.elect("a");

    time.awaitThat(
        () -> !cluster.hasWarning("b", "sink-failed") && !cluster.hasWarning("b", "sink-partial"));
  }

  @Test
  void leaderLowersVrrpPriorityIfPoundRunsOutdatedConfig() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").refusals = 2;
    cluster.farmEndpoint("b").refusal = Reason.UNKNOWN_BACKEND;
    cluster.electAndAwaitIngest("b");
    time.awaitThat(() -> cluster.readTrackValue("b").equals("100"));
    cluster.farmEndpoint("c").refusals = 2;
    cluster.farmEndpoint("c").refusal = Reason.CONFIGURATION_NEWER_THAN_PROCESS;
    cluster.electAndAwaitIngest("c");
    time.awaitThat(() -> cluster.readTrackValue("c").equals("50"));
    assertThat(cluster.node("c").status().address().trackWhy())
        .contains("http f1", " 2 records", Reason.CONFIGURATION_NEWER_THAN_PROCESS.word());

    cluster.farmEndpoint("c").refusals = 0;
    cluster.farmEndpoint("c").restart();
    time.awaitThat(() -> cluster.readTrackValue("c").equals("100"));
  }

  @Test
  void retriesSessionRestoreOnceIfVerificationFails() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").mismatches.set(1);
    cluster.electAndAwaitIngest("b");
    assertThat(cluster.farmEndpoint("b").count("wrote")).isEqualTo(2);
    assertThat(cluster.node("b").status().feeds().get(0).sink().state()).isEqualTo("VERIFIED");
    cluster.farmEndpoint("c").mismatches.set(100);
    cluster.electAndAwaitIngest("c");
    assertThat(cluster.farmEndpoint("c").count("wrote")).isEqualTo(2);
    assertThat(cluster.node("c").status().feeds().get(0).sink().state()).isEqualTo("PARTIAL");
    time.awaitThat(() -> cluster.readTrackValue("c").equals("50"));
  }

  /**
   * Changes the reachability of farm f1 on all members, because leadership would otherwise move to
   * a member with a working Pound.
   */
  private void setPoundUnreachableOnAllMembers(boolean now) {
    for (String name : List.of("a", "b", "c")) {
      cluster.farmEndpoint(name).unreachable = now;
    }
  }
}
