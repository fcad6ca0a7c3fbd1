package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.ingest.FeedIntake;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class IngestTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private ScriptedEndpoint startLeaderAndGetPound() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    return cluster.farmEndpoint("a");
  }

  /**
   * Shortly after its promotion, a leader commits its pending changes regardless of the interval.
   */
  private ScriptedEndpoint startSettledLeaderAndGetPound() throws Exception {
    ScriptedEndpoint pound = startLeaderAndGetPound();
    time.runFor(SETTLE_TIME);
    return pound;
  }

  private List<Entry.Batch> batches() throws Exception {
    List<Entry.Batch> batches = new java.util.ArrayList<>();
    for (byte[] entry : cluster.log.entries()) {
      if (EntryCodec.decode(entry) instanceof Entry.Batch batch) {
        batches.add(batch);
      }
    }
    return batches;
  }

  @Test
  void coalescesChangesPerKeyWhileBatchIsInFlight() throws Exception {
    ScriptedEndpoint pound = startLeaderAndGetPound();
    cluster.log.holdProposals("a");
    pound.putRecord(session("first", 1));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    for (int i = 0; i < 1000; i++) {
      pound.putRecord(session("k" + i % 10, i));
    }
    pound.deleteRecord(session("k3", 0).key());
    assertThat(cluster.log.heldProposalCount("a")).isEqualTo(1);
    assertThat(cluster.node("a").status().queues())
        .contains(new NodeStatus.QueueStatus("intake http f1", 10, FeedIntake.MAX_KEYS, 0));
    cluster.log.releaseProposals("a");
    cluster.awaitSessionCountOnAll(10);
    assertThat(batches()).extracting(batch -> batch.mutations().size()).containsExactly(1, 10);
    assertThat(cluster.node("b").table().get(session("k9", 0).key())).isEqualTo(session("k9", 999));
  }

  @Test
  void commitsFirstChangeAtOnceAndHoldsTheNextForTheCommitInterval() throws Exception {
    cluster.commitInterval = Duration.ofDays(1);
    ScriptedEndpoint pound = startSettledLeaderAndGetPound();

    pound.putRecord(session("first", 1));
    cluster.awaitSessionCountOnAll(1);
    pound.putRecord(session("second", 1));

    time.assertHoldsFor(SETTLE_TIME, () -> batches().size() == 1);
    assertThat(cluster.node("a").status().queues())
        .contains(new NodeStatus.QueueStatus("intake http f1", 1, FeedIntake.MAX_KEYS, 0));
  }

  @Test
  void commitsBacklogWithoutWaitingForTheCommitInterval() throws Exception {
    cluster.commitInterval = Duration.ofDays(1);
    ScriptedEndpoint pound = startSettledLeaderAndGetPound();
    pound.putRecord(session("first", 1));
    cluster.awaitSessionCountOnAll(1);

    for (int i = 0; i < 5 * EntryCodec.MAX_MUTATIONS; i++) {
      pound.putRecord(session("k" + i, 1));
    }

    time.awaitThat(() -> cluster.node("b").table().count(Kind.HTTP) > 4 * EntryCodec.MAX_MUTATIONS);
  }

  @Test
  void batchRetriedAfterLostResponseIsAppliedOnce() throws Exception {
    ScriptedEndpoint pound = startLeaderAndGetPound();
    cluster.log.dropResponses("a", 3);
    pound.putRecord(session("k", 1));
    time.awaitThat(() -> cluster.node("a").status().queues().get(0).depth() == 0);
    pound.putRecord(session("l", 1));
    cluster.awaitSessionCountOnAll(2);
    assertThat(batches()).extracting(Entry.Batch::sequence).containsExactly(1L, 1L, 1L, 1L, 2L);
    assertThat(cluster.node("a").mutations()).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void changesThatACommandOvertakesDoNotUndoIt(boolean clears) throws Exception {
    ScriptedEndpoint pound = startSettledLeaderAndGetPound();
    pound.putRecord(session("in flight", 1));
    pound.putRecord(session("queued", 1));
    cluster.awaitSessionCountOnAll(2);
    cluster.log.holdProposals("a");
    pound.putRecord(session("in flight", 2));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    pound.putRecord(session("queued", 2));
    pound.putRecord(session("new", 2));

    if (clears) {
      time.await(cluster.node("b").clear(Kind.HTTP, null));
    } else {
      assertThat(cluster.node("b").purge(record -> true, /* dryRun= */ false)).isNotNull();
    }
    cluster.awaitSessionCountOnAll(0);
    cluster.log.releaseProposals("a");
    pound.putRecord(session("later", 3));
    time.runFor(SETTLE_TIME);

    assertThat(cluster.node("c").table().records(session("later", 3).key().scope()))
        .containsExactlyInAnyOrderElementsOf(
            clears
                ? List.of(session("later", 3))
                : List.of(session("later", 3), session("new", 2)));
  }

  @Test
  void aBatchThatWasLostIsProposedAgain() throws Exception {
    ScriptedEndpoint pound = startLeaderAndGetPound();
    cluster.log.loseProposals("a", 3);
    pound.putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    assertThat(batches()).extracting(Entry.Batch::sequence).containsExactly(1L);
  }

  @Test
  void recordLimitDropsNewRecordsButAllowsUpdates() throws Exception {
    cluster.limits = new NodeConfig.Limits(3, 10);
    ScriptedEndpoint pound = startLeaderAndGetPound();
    for (int i = 0; i < 5; i++) {
      pound.putRecord(session("k" + i, 1));
    }
    time.awaitAsserted(
        () ->
            assertThat(cluster.node("a").status().queues())
                .anySatisfy(
                    queue -> {
                      // A resync offers the dropped records again, and each drop is counted.
                      assertThat(queue.overflows()).isGreaterThanOrEqualTo(2);
                      assertThat(queue)
                          .isEqualTo(
                              new NodeStatus.QueueStatus("table http", 3, 3, queue.overflows()));
                    }));
    pound.putRecord(session("k0", 2));
    time.awaitThat(
        () -> session("k0", 2).equals(cluster.node("b").table().get(session("k0", 0).key())));
    cluster.awaitSessionCountOnAll(3);
    assertThat(cluster.hasWarning("a", "table-full")).isTrue();
    // Once the record count falls below the limit, the leader requests a resync to recover the
    // dropped records.
    pound.deleteRecord(session("k1", 0).key());
    pound.deleteRecord(session("k2", 0).key());
    time.awaitThat(
        () -> pound.count("resync") > 0 && cluster.node("a").table().count(Kind.HTTP) == 3);
  }

  @Test
  void busyFarmDoesNotStarveOtherFarms() throws Exception {
    cluster.feeds = List.of(F1, F2);
    ScriptedEndpoint busy = startLeaderAndGetPound();
    cluster.log.holdProposals("a");
    busy.putRecord(session("first", 1));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    for (int i = 0; i < 20_000; i++) {
      busy.putRecord(session("k" + i, i));
    }
    cluster.endpoint("a", F2).putRecord(ScriptedEndpoint.session("f2", "quiet", 1));
    cluster.log.releaseProposals("a");
    cluster.awaitSessionCountOnAll(20_002);
    List<Entry.Batch> all = batches();
    int with =
        (int)
            all.stream()
                .takeWhile(
                    batch ->
                        batch.mutations().stream()
                            .noneMatch(mutation -> mutation.scope().name().equals("f2")))
                .count();
    assertThat(with).isLessThan(4);
    assertThat(all.size()).isGreaterThan(4);
  }

  @Test
  void membersConvergeAfterRandomSessionChanges() throws Exception {
    Random random = time.simulator().random();
    ScriptedEndpoint pound = startLeaderAndGetPound();
    for (int i = 0; i < 5_000; i++) {
      HttpSession session = session("k" + random.nextInt(300), i);
      if (random.nextInt(4) == 0) {
        pound.deleteRecord(session.key());
      } else {
        pound.putRecord(session);
      }
      if (random.nextInt(500) == 0) {
        cluster.log.dropResponses("a", random.nextInt(3));
      }
      if (random.nextInt(500) == 0) {
        cluster.log.loseProposals("a", random.nextInt(3));
      }
      if (random.nextInt(20) == 0) {
        time.runFor(Duration.ofMillis(random.nextInt(20)));
      }
    }
    time.awaitAsserted(
        () -> {
          for (SyncNode node : cluster.nodes.values()) {
            assertThat(node.table().records(scopeOfF1()))
                .containsExactlyInAnyOrderElementsOf(pound.localRecords.values());
          }
        });
    assertThat(cluster.nodes.values().stream().map(node -> node.table().digest()).distinct())
        .hasSize(1);
  }

  private static io.ssyncd.session.Scope scopeOfF1() {
    return io.ssyncd.session.Scope.farm("f1");
  }

  @Test
  void clearingFarmKeepsOnlySessionsCreatedAfterwards() throws Exception {
    ScriptedEndpoint pound = startLeaderAndGetPound();
    cluster.log.holdProposals("a");
    pound.putRecord(session("first", 1));
    time.awaitThat(() -> cluster.log.heldProposalCount("a") == 1);
    pound.putRecord(session("before", 1));
    pound.intake.offer(new Mutation.ClearScope(scopeOfF1()));
    pound.putRecord(session("after", 1));
    cluster.log.releaseProposals("a");
    time.awaitThat(
        () ->
            cluster.node("b").table().get(session("after", 0).key()) != null
                && cluster.node("b").table().count(Kind.HTTP) == 1);
  }
}
