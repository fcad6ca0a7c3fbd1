package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.time.Duration;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class UnwrittenRecordEstimatorTest {
  private static final long SECOND = 1_000_000_000L;
  private static final long TOTAL = 50_000;

  private final UnwrittenRecordEstimator backlog = new UnwrittenRecordEstimator(Feed.farm("f1"));

  private Readiness readinessAt(long nanos) {
    return backlog.readiness(TOTAL, OptionalLong.empty(), true, nanos);
  }

  private void write(long records, long nanos) {
    backlog.onWriteSucceeded(backlog.onWriteStarted(0), records, nanos);
    backlog.onWriteEnded();
  }

  @Test
  void allRecordsCountAsUnwrittenBeforeFirstWrite() {
    assertThat(readinessAt(0).backlog()).isEqualTo(TOTAL);
    assertThat(readinessAt(0).estimate()).isEqualTo(Duration.ofSeconds(10));
    assertThat(backlog.readiness(0, OptionalLong.empty(), true, 0)).isEqualTo(Readiness.READY);
  }

  private static UnwrittenRecordEstimator filledHaproxy() {
    UnwrittenRecordEstimator haproxy =
        new UnwrittenRecordEstimator(new Feed(Kind.HAPROXY, Feed.ALL_TABLES));
    haproxy.onWriteSucceeded(haproxy.onWriteStarted(0), 0, 0);
    haproxy.onWriteEnded();
    return haproxy;
  }

  @Test
  void refillOfHaproxyIsReportedOnlyAfterTwoSeconds() {
    UnwrittenRecordEstimator haproxy = filledHaproxy();
    for (long start : new long[] {0, 3 * SECOND}) {
      haproxy.markAllRecordsUnwritten();
      assertThat(haproxy.readiness(TOTAL, OptionalLong.empty(), true, start))
          .isEqualTo(Readiness.READY);
      assertThat(haproxy.readiness(TOTAL, OptionalLong.empty(), true, start + 2 * SECOND - 1))
          .isEqualTo(Readiness.READY);
      assertThat(haproxy.readiness(TOTAL, OptionalLong.empty(), true, start + 2 * SECOND).backlog())
          .isEqualTo(TOTAL);
      haproxy.onWriteSucceeded(haproxy.onWriteStarted(0), 0, 0);
      haproxy.onWriteEnded();
    }
  }

  @Test
  void memberThatWasNotReadyStaysSoUntilHaproxyIsRefilled() {
    UnwrittenRecordEstimator haproxy = filledHaproxy();
    haproxy.markAllRecordsUnwritten();

    assertThat(haproxy.readiness(TOTAL, OptionalLong.empty(), false, 0).backlog()).isEqualTo(TOTAL);
  }

  @Test
  void writeThatBeganBeforeReloadGetsTheSameTwoSeconds() {
    UnwrittenRecordEstimator haproxy = filledHaproxy();
    UnwrittenRecordEstimator.BacklogAtWriteStart unused = haproxy.onWriteStarted(0);
    assertThat(haproxy.markAllRecordsUnwrittenIfIdle(() -> true)).isFalse();
    long large = 1_000_000;

    assertThat(haproxy.readiness(large, OptionalLong.of(large), true, 0))
        .isEqualTo(Readiness.READY);
    assertThat(haproxy.readiness(large, OptionalLong.of(large), true, 2 * SECOND).backlog())
        .isEqualTo(large);
  }

  @Test
  void backlogIncludesChangesThatArriveDuringWrite() {
    UnwrittenRecordEstimator.BacklogAtWriteStart unused = backlog.onWriteStarted(0);
    backlog.addChangedRecordCount(5);

    assertThat(backlog.readiness(TOTAL, OptionalLong.of(100), true, 0).backlog()).isEqualTo(105);
  }

  @Test
  void memberIsNotReadyIfProxyLosesSessionsDuringWrite() {
    UnwrittenRecordEstimator.BacklogAtWriteStart write = backlog.onWriteStarted(0);
    backlog.markAllRecordsUnwritten();
    backlog.onWriteSucceeded(write, 0, 0);
    backlog.onWriteEnded();
    assertThat(readinessAt(0).state()).isEqualTo(Readiness.State.CATCHING_UP);

    write(0, 0);
    assertThat(readinessAt(0)).isEqualTo(Readiness.READY);
  }

  @Test
  void smallBacklogAffectsReadinessOnlyIfItPersists() {
    write(0, 0);
    backlog.addChangedRecordCount(6_000);
    assertThat(readinessAt(0)).isEqualTo(Readiness.READY);
    assertThat(readinessAt(2 * SECOND).backlog()).isEqualTo(6_000);

    write(0, 0);
    assertThat(readinessAt(3 * SECOND)).isEqualTo(Readiness.READY);
    backlog.addChangedRecordCount(24_000);
    assertThat(readinessAt(3 * SECOND).backlog()).isEqualTo(24_000);
  }

  @Test
  void backlogContainsAllRecordsAfterSnapshotReplacesReplicatedState() {
    write(0, 0);
    backlog.onReplicatedStateReplacedBySnapshot();
    assertThat(readinessAt(0).backlog()).isEqualTo(TOTAL);

    write(0, 0);
    assertThat(readinessAt(0)).isEqualTo(Readiness.READY);
  }

  @Test
  void estimatedWriteTimeAdaptsToMeasuredWriteDurations() {
    for (int i = 0; i < 20; i++) {
      write(1_000, SECOND);
    }
    write(1, 60 * SECOND);

    assertThat(backlog.estimateWriteTime(1_000))
        .isBetween(Duration.ofMillis(990), Duration.ofSeconds(1));
  }

  @Test
  void oneStalledWriteDoesNotChangeEstimatedWriteTime() {
    write(600, 2 * SECOND);

    assertThat(backlog.estimateWriteTime(1_000)).isEqualTo(Duration.ofMillis(200));
  }

  /**
   * A high estimate of the write time makes writes start early, so only small writes remain to
   * correct the estimate.
   */
  @Test
  void estimatedWriteTimeDropsAfterSeveralSmallFastWrites() {
    write(5_000, 10 * SECOND);
    assertThat(backlog.estimateWriteTime(1_000)).isEqualTo(Duration.ofSeconds(2));

    for (int i = 0; i < 3; i++) {
      write(100, SECOND / 25);
    }
    assertThat(backlog.estimateWriteTime(1_000)).isEqualTo(Duration.ofMillis(400));
  }

  @Test
  void estimatedWriteTimeExcludesVerification() {
    UnwrittenRecordEstimator.BacklogAtWriteStart write = backlog.onWriteStarted(0);
    Readiness unused = backlog.readiness(TOTAL, OptionalLong.of(0), true, 2 * SECOND);
    backlog.onWriteSucceeded(write, 5_000, 10 * SECOND);

    assertThat(backlog.estimateWriteTime(5_000)).isEqualTo(Duration.ofSeconds(2));
  }
}
