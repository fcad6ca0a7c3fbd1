package io.ssyncd.node.ingest;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.BatchBuilder;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.table.state.SessionTable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("node")
class FeedIntakeTest {
  private final SessionTable table = new SessionTable();
  private final IngestQueueCounters counters = new IngestQueueCounters(MemberRuntime.system());
  private final RecordLimiter limits =
      new RecordLimiter(
          new NodeConfig.Limits(1_000_000, 1_000_000),
          NodeTuning.MAX_RECORD_BYTES,
          table,
          scope -> TableCapacity.UNKNOWN);
  private int wakeUps;

  private FeedIntake intake(Feed feed, int keys) {
    return new FeedIntake(feed.toString(), table, keys, counters, () -> wakeUps++, () -> {});
  }

  private static Mutation put(String key, long at) {
    return new Mutation.Put(session(key, at));
  }

  private boolean drainOneBatch(FeedIntake intake) {
    BatchBuilder batch = new BatchBuilder();
    limits.startBatch(batch, /* mayEvict= */ true);
    return intake.drainInto(batch, limits);
  }

  @Test
  void fullQueueDropsNewSessionsButUpdatesQueuedOnes() {
    FeedIntake intake = intake(F1, 8);
    for (int i = 0; i < 8; i++) {
      assertThat(intake.offer(put("k" + i, 1))).isTrue();
    }
    assertThat(intake.offer(put("new", 1))).isFalse();
    assertThat(intake.offer(put("other", 1))).isFalse();
    assertThat(intake.offer(put("k3", 2))).isTrue();
    assertThat(counters.queueOverflowCount()).isEqualTo(1);
    assertThat(counters.queueDepth()).isEqualTo(8);
    assertThat(intake.clearOverflowFlagIfDrained()).isFalse();
    assertThat(drainOneBatch(intake)).isTrue();
    assertThat(intake.clearOverflowFlagIfDrained()).isTrue();
    assertThat(intake.clearOverflowFlagIfDrained()).isFalse();
    assertThat(intake.offer(put("new", 1))).isTrue();
    assertThat(wakeUps).isEqualTo(10);
  }

  @Test
  void queueRejectsLargeXtRecentEntriesAtItsByteLimit() {
    FeedIntake intake = intake(Feed.RECENT, FeedIntake.MAX_KEYS);
    int taken = 0;
    while (taken < 10_000 && intake.offer(entry(taken, RecentEntry.MAX_STAMPS))) {
      taken++;
    }
    assertThat((long) taken * RecentEntry.MAX_STAMPS * 8).isLessThan(FeedIntake.MAX_BYTES);
    assertThat(taken).isGreaterThan(2_000);
    assertThat(counters.queueOverflowCount()).isEqualTo(1);
  }

  @Test
  void resyncAfterOverflowWaitsUntilQueueHasEnoughFreeSpace() {
    FeedIntake intake = intake(Feed.RECENT, FeedIntake.MAX_KEYS);
    int taken = 0;
    while (taken < 10_000 && intake.offer(entry(taken, RecentEntry.MAX_STAMPS))) {
      taken++;
    }
    assertThat(intake.clearOverflowFlagIfDrained()).isFalse();
    int batches = 0;
    while (!intake.clearOverflowFlagIfDrained()) {
      assertThat(drainOneBatch(intake)).isTrue();
      batches++;
    }
    assertThat(batches).isGreaterThan(taken / 20);
    assertThat(intake.isEmpty()).isFalse();
  }

  @Test
  void queueRejectsUpdateThatWouldExceedItsByteLimit() {
    FeedIntake intake = intake(Feed.RECENT, FeedIntake.MAX_KEYS);
    for (int i = 0; i < 10_000; i++) {
      assertThat(intake.offer(entry(i, 1))).isTrue();
    }
    int grown = 0;
    while (grown < 10_000 && intake.offer(entry(grown, RecentEntry.MAX_STAMPS))) {
      grown++;
    }
    assertThat((long) grown * RecentEntry.MAX_STAMPS * 8).isLessThan(FeedIntake.MAX_BYTES);
    assertThat(grown).isGreaterThan(2_000);
    assertThat(counters.queueOverflowCount()).isEqualTo(1);
    assertThat(intake.offer(new Mutation.Delete(key(9_999)))).isTrue();
  }

  private static RecentKey key(int client) {
    return new RecentKey("t", Bytes.of((byte) 10, (byte) 0, (byte) (client >> 8), (byte) client));
  }

  private static Mutation entry(int client, int stamps) {
    return new Mutation.Put(new RecentEntry(key(client), 64, new long[stamps]));
  }

  @Test
  void closedQueueSilentlyDiscardsChanges() {
    FeedIntake intake = intake(F1, 8);
    intake.offer(put("k", 1));
    intake.close();
    assertThat(intake.offer(put("late", 1))).isTrue();
    assertThat(drainOneBatch(intake)).isFalse();
    assertThat(intake.isEmpty()).isTrue();
  }

  @Test
  void changesBeyondAFullBatchGoIntoLaterBatches() {
    FeedIntake intake = intake(F1, FeedIntake.MAX_KEYS);
    for (int i = 0; i < 10_000; i++) {
      intake.offer(put("k" + i, 1));
    }
    int batches = 0;
    while (drainOneBatch(intake)) {
      batches++;
    }
    assertThat(batches).isBetween(3, 20);
    assertThat(intake.isEmpty()).isTrue();
  }
}
