package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.lifecycle.NodeEventDispatcher;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PromotionTest extends PromotionFixture {
  @Test
  void newLeaderRestoresSessionsToPoundBeforeReplicating() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.electAndAwaitIngest("b");
    ScriptedEndpoint pound = cluster.farmEndpoint("b");
    assertThat(pound.events).startsWith("write", "wrote", "start");
    assertThat(pound.localRecords).hasSize(3);
    assertThat(cluster.farmEndpoint("a").events).endsWith("stop");
    NodeStatus status = cluster.node("b").status();
    assertThat(status.feeds().get(0).sink().state()).isEqualTo("VERIFIED");
    assertThat(status.feeds().get(0).ingesting()).isTrue();
    assertThat(status.epoch()).isEqualTo(cluster.node("b").table().epoch()).isPositive();
  }

  @Test
  void newLeaderWithEmptyPoundDoesNotDeleteReplicatedSessions() throws Exception {
    startWithSessionsOnLeaderA(3);
    assertThat(cluster.farmEndpoint("c").localRecords).isEmpty();
    cluster.electAndAwaitIngest("c");
    cluster.awaitSessionCountOnAll(3);
    assertThat(cluster.farmEndpoint("c").localRecords).hasSize(3);
    cluster.farmEndpoint("c").restart();
    time.awaitThat(() -> cluster.farmEndpoint("c").localRecords.size() == 3);
    cluster.awaitSessionCountOnAll(3);
  }

  @Test
  void newLeaderReplacesReplicatedSessionWithNewerLocalOne() throws Exception {
    startWithSessionsOnLeaderA(1);
    cluster.farmEndpoint("b").putRecord(session("k0", 9_000));
    cluster.farmEndpoint("b").putRecord(session("own", 9_000));
    cluster.electAndAwaitIngest("b");
    cluster.awaitSessionCountOnAll(2);
    // The two sessions can be committed in separate batches.
    time.awaitValue(
        () -> cluster.node("a").table().get(session("k0", 0).key()), session("k0", 9_000)::equals);
  }

  @Test
  void membersIgnoreDelayedProposalOfDeposedLeader() throws Exception {
    startWithSessionsOnLeaderA(1);
    cluster.log.holdProposals("a");
    cluster.farmEndpoint("a").putRecord(session("late", 2_000));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    cluster.electAndAwaitIngest("b");
    cluster.log.releaseProposals("a");
    long after = cluster.log.entries().size();
    for (SyncNode node : cluster.nodes.values()) {
      time.awaitThat(() -> node.table().appliedIndex() >= after);
      assertThat(node.table().count(Kind.HTTP)).isEqualTo(1);
    }
    assertThat(cluster.node("b").status().state()).isEqualTo(NodeState.INGESTING);
  }

  @Test
  void leaderRecoversFromDelayedProposalOfPreviousLeader() throws Exception {
    cluster.startAll();
    cluster.log.holdProposals("a");
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    cluster.electAndAwaitIngest("b");
    long epoch = cluster.node("b").table().epoch();
    cluster.log.releaseProposals("a");
    time.awaitThat(
        () ->
            cluster.node("b").table().epoch() > epoch
                && "b".equals(cluster.node("b").table().ingester())
                && cluster.node("b").status().state() == NodeState.INGESTING);
    cluster.farmEndpoint("b").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.FOLLOWER);
  }

  @Test
  void reelectedLeaderToleratesDelayedProposalFromEarlierTerm() throws Exception {
    cluster.startAll();
    cluster.log.holdProposals("a");
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    cluster.log.elect("b");
    cluster.awaitState("b", NodeState.INGESTING);
    cluster.log.elect("a");
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 2);
    cluster.log.releaseProposals("a");
    cluster.awaitState("a", NodeState.INGESTING);
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
  }

  @Test
  void newLeaderRetriesFirstProposalAfterMessageLoss() throws Exception {
    cluster.startAll();
    cluster.log.loseProposals("a", 2);
    cluster.log.dropResponses("a", 2);
    cluster.electAndAwaitIngest("a");
    assertThat(cluster.farmEndpoint("a").events).containsExactly("write", "wrote", "start");
  }

  @Test
  void deposedLeaderAbortsRestoringSessionsToPound() throws Exception {
    startWithSessionsOnLeaderA(10);
    cluster.farmEndpoint("b").midWriteGate = new CompletableFuture<>();
    cluster.log.elect("b");
    time.awaitThat(() -> cluster.farmEndpoint("b").localRecords.size() == 5);
    cluster.electAndAwaitIngest("c");
    cluster.awaitState("b", NodeState.FOLLOWER);
    assertThat(cluster.farmEndpoint("b").events).containsExactly("write", "interrupted");
    assertThat(cluster.farmEndpoint("b").localRecords).hasSize(5);
    assertThat(cluster.node("b").status().feeds().get(0).sink().state()).isEqualTo("IDLE");
    assertThat(cluster.farmEndpoint("c").localRecords).hasSize(10);
  }

  @Test
  void isolatedLeaderStopsRestoringSessionsUntilQuorumReturns() throws Exception {
    startWithSessionsOnLeaderA(10);
    CompletableFuture<Void> gate = new CompletableFuture<>();
    cluster.farmEndpoint("b").midWriteGate = gate;
    cluster.log.elect("b");
    time.awaitThat(() -> cluster.farmEndpoint("b").localRecords.size() == 5);
    cluster.log.isolate("b");
    Duration lease = cluster.config("b").log().electionTimeout();
    time.runFor(lease.multipliedBy(2));
    gate.complete(null);
    time.awaitThat(() -> cluster.farmEndpoint("b").count("fenced") == 1);
    assertThat(cluster.farmEndpoint("b").localRecords).hasSize(5);
    cluster.log.heal("b");
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.farmEndpoint("b").localRecords).hasSize(10);
  }

  @Test
  void leaderPausesReplicationUntilQuorumReturns() throws Exception {
    startWithSessionsOnLeaderA(2);
    long epoch = cluster.node("a").table().epoch();
    cluster.log.isolate("b");
    cluster.log.isolate("c");
    cluster.awaitState("a", NodeState.VERIFIED);
    assertThat(cluster.farmEndpoint("a").ingesting()).isFalse();
    assertThat(cluster.hasWarning("a", "no-quorum")).isTrue();
    time.awaitThat(() -> cluster.readTrackValue("a").equals("50"));
    cluster.farmEndpoint("a").putRecord(session("meanwhile", 5_000));
    cluster.log.heal("b");
    cluster.awaitState("a", NodeState.INGESTING);
    cluster.log.heal("c");
    cluster.awaitSessionCountOnAll(3);
    assertThat(cluster.node("a").table().epoch()).isEqualTo(epoch);
    assertThat(cluster.farmEndpoint("a").count("write")).isEqualTo(1);
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
  }

  /**
   * Measures the reaction time in ticks of the member's periodic timer, which fires five times per
   * election timeout.
   */
  @Test
  void leaderStopsReplicatingWithinOneTimerTickOfQuorumLoss() throws Exception {
    startWithSessionsOnLeaderA(1);
    List<Boolean> ingesting = new CopyOnWriteArrayList<>();
    cluster.logs.get("a").onStatus =
        status -> {
          if (!status.quorum() && isCalledFromTick()) {
            ingesting.add(cluster.farmEndpoint("a").ingesting());
          }
        };
    cluster.log.isolate("b");
    cluster.log.isolate("c");
    time.awaitThat(() -> ingesting.size() >= 3);
    assertThat(ingesting.get(0)).isTrue();
    assertThat(ingesting.stream().skip(1)).containsOnly(false);
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.VERIFIED);
    assertThat(cluster.hasWarning("a", "no-quorum")).isTrue();
  }

  /**
   * Returns whether the periodic tick itself is reading the log status. Other callers also read it,
   * but do not react to a lost quorum.
   */
  private static boolean isCalledFromTick() {
    return StackWalker.getInstance()
        .walk(
            frames ->
                frames
                    .dropWhile(frame -> !frame.getMethodName().equals("status"))
                    .skip(1)
                    .limit(1)
                    .anyMatch(
                        frame ->
                            frame.getClassName().equals(NodeEventDispatcher.class.getName())
                                && frame.getMethodName().equals("tick")));
  }

  @Test
  void rapidLeaderChangesNeverStartReplicationTwiceOnOneMember() throws Exception {
    cluster.startAll();
    for (int i = 0; i < 40; i++) {
      cluster.log.elect("a");
      cluster.log.elect(i % 2 == 0 ? "b" : "c");
      cluster.farmEndpoint("b").putRecord(session("k" + i, i));
      // The next election interrupts this promotion at a random step.
      time.runFor(Duration.ofNanos(time.simulator().random().nextInt(2_000_000)));
    }

    time.awaitThat(
        () ->
            Stream.of("a", "b", "c")
                .map(name -> cluster.node(name).status())
                .anyMatch(
                    status ->
                        status.role().equals("leader") && status.state() == NodeState.INGESTING));
    cluster.electAndAwaitIngest("a");
    time.awaitThat(
        () -> !cluster.farmEndpoint("b").ingesting() && !cluster.farmEndpoint("c").ingesting());
    cluster.farmEndpoint("a").putRecord(session("last", 1));
    time.awaitThat(() -> cluster.node("c").table().get(session("last", 1).key()) != null);
    for (String name : List.of("a", "b", "c")) {
      assertThat(cluster.farmEndpoint(name).events)
          .doesNotContain("STARTED TWICE", "TWO WRITES AT ONCE")
          .satisfies(PromotionTest::assertStartsAndStopsAlternate);
      if (!name.equals("a")) {
        cluster.awaitState(name, NodeState.FOLLOWER);
      }
    }
  }

  private static void assertStartsAndStopsAlternate(List<? extends String> events) {
    List<? extends String> ends =
        events.stream().filter(event -> event.equals("start") || event.equals("stop")).toList();
    for (int i = 0; i < ends.size(); i++) {
      assertThat(ends.get(i)).isEqualTo(i % 2 == 0 ? "start" : "stop");
    }
  }

  @Test
  void restartedPoundIsRefilledBeforeIngestResumes() throws Exception {
    startWithSessionsOnLeaderA(3);
    ScriptedEndpoint pound = cluster.farmEndpoint("a");
    pound.restart();
    time.awaitThat(() -> pound.count("start") == 2);
    assertThat(pound.events)
        .containsExactly("write", "wrote", "start", "stop", "write", "wrote", "start");
    assertThat(pound.localRecords).hasSize(3);
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.INGESTING);
    cluster.awaitSessionCountOnAll(3);
  }

  @Test
  void poundRestartDoesNotLoseUncommittedSessions() throws Exception {
    startWithSessionsOnLeaderA(1);
    ScriptedEndpoint pound = cluster.farmEndpoint("a");
    cluster.log.loseProposals("a", 2);
    pound.putRecord(session("last words", 5_000));
    pound.restart();
    time.awaitThat(() -> pound.count("start") == 2);
    assertThat(pound.localRecords).hasSize(2);
  }

  @Test
  void restoresSessionsOnceAfterABurstOfPoundRestarts() throws Exception {
    startWithSessionsOnLeaderA(1);
    ScriptedEndpoint pound = cluster.farmEndpoint("a");
    for (int i = 0; i < 5; i++) {
      int before = (int) pound.count("start");
      // Block the write, so that all ten Pound restarts are reported before the first write
      // completes.
      CompletableFuture<Void> gate = new CompletableFuture<>();
      pound.gate = gate;
      for (int j = 0; j < 10; j++) {
        pound.restart();
        time.runUntilIdle();
      }
      gate.complete(null);
      time.awaitThat(() -> pound.count("start") > before);
    }
    assertThat(pound.count("write")).isEqualTo(6);
  }

  @Test
  void restoresSessionsToPoundAfterFullClusterRestart() throws Exception {
    startWithSessionsOnLeaderA(3);
    for (String name : List.of("a", "b", "c")) {
      cluster.log.crash(name);
      cluster.stop(name);
      cluster.hosts.put(name, new ScriptedEndpoint.Host(time.runtime()));
    }
    cluster.startAll();
    cluster.electAndAwaitIngest("c");
    assertThat(cluster.farmEndpoint("c").localRecords).hasSize(3);
    assertThat(cluster.farmEndpoint("c").events).startsWith("write", "wrote", "start");
    cluster.awaitSessionCountOnAll(3);
  }

  @Test
  void leaderResendsSessionsThatWereNeverCommitted() throws Exception {
    startWithSessionsOnLeaderA(1);
    long epoch = cluster.node("a").table().epoch();
    cluster.log.acknowledgeWithoutCommitting("a", 1);
    cluster.farmEndpoint("a").putRecord(session("never committed", 1));
    time.awaitThat(() -> cluster.node("a").status().queues().get(0).depth() == 0);
    cluster.farmEndpoint("a").putRecord(session("own", 2));
    cluster.awaitSessionCountOnAll(3);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.node("a").table().epoch()).isGreaterThan(epoch);
  }

  @Test
  void leaderRecoversFromCommittedBatchThatItDidNotPropose() throws Exception {
    startWithSessionsOnLeaderA(1);
    long epoch = cluster.node("a").table().epoch();
    cluster.log.commit(
        EntryCodec.encode(
            new Entry.Batch("a", epoch, 2, List.of(new Mutation.Put(session("foreign", 1))))));
    cluster.awaitSessionCountOnAll(2);
    cluster.farmEndpoint("a").putRecord(session("own", 2));
    cluster.awaitSessionCountOnAll(3);
    assertThat(cluster.node("a").table().epoch()).isGreaterThan(epoch);
  }

  @Test
  void leaderRepeatsPromotionIfAnotherMemberOpensAnEpoch() throws Exception {
    startWithSessionsOnLeaderA(1);
    cluster.log.commit(EntryCodec.encode(new Entry.Open("b", UUID.randomUUID())));
    time.awaitThat(() -> cluster.farmEndpoint("a").count("start") == 2);
    cluster.farmEndpoint("a").putRecord(session("after", 2));
    cluster.awaitSessionCountOnAll(2);
    assertThat(cluster.farmEndpoint("a").events)
        .containsExactly("write", "wrote", "start", "stop", "write", "wrote", "start");
  }

  @Test
  void allowsOnlyValidTransitionsBetweenNodeStates() {
    for (NodeState from : NodeState.values()) {
      for (NodeState to : NodeState.values()) {
        boolean forward = to.ordinal() == from.ordinal() + 1 && from != NodeState.INGESTING;
        boolean draining = to == NodeState.DRAINING && from != NodeState.FOLLOWER && from != to;
        boolean back =
            from == NodeState.INGESTING && (to == NodeState.VERIFIED || to == NodeState.WRITING)
                || from == NodeState.WRITING && to == NodeState.INGESTING
                || from == NodeState.DRAINING
                    && (to == NodeState.FOLLOWER || to == NodeState.ELECTED);
        assertThat(LeaderPromotion.isValidTransition(from, to))
            .as("%s -> %s", from, to)
            .isEqualTo(forward || draining || back);
      }
    }
  }
}
