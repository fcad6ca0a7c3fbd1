package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class BacklogTest {
  private static final long SECOND = 1_000_000_000L;
  private static final long TOTAL = 50_000;

  private final Backlog backlog = new Backlog(Feed.farm("f1"));

  private Readiness at(long nanos) {
    return backlog.readiness(TOTAL, OptionalLong.empty(), nanos);
  }

  private void write(long records, long nanos) {
    backlog.succeeded(backlog.started(0), records, nanos);
    backlog.ended();
  }

  @Test
  void aSinkThatWasNeverWrittenLacksEverything() {
    assertThat(at(0).backlog()).isEqualTo(TOTAL);
    assertThat(at(0).estimate()).isEqualTo(Duration.ofSeconds(10));
    assertThat(backlog.readiness(0, OptionalLong.empty(), 0)).isEqualTo(Readiness.READY);
  }

  @Test
  void aRunningWriteCountsWhatIsLeftAndWhatArrivedSince() {
    Backlog.Write unused = backlog.started(0);
    backlog.changed(5);

    assertThat(backlog.readiness(TOTAL, OptionalLong.of(100), 0).backlog()).isEqualTo(105);
  }

  @Test
  void aLossDuringAWriteNeedsAnotherWrite() {
    Backlog.Write write = backlog.started(0);
    backlog.lostContents();
    backlog.succeeded(write, 0, 0);
    backlog.ended();
    assertThat(at(0).state()).isEqualTo(Readiness.State.CATCHING_UP);

    write(0, 0);
    assertThat(at(0)).isEqualTo(Readiness.READY);
  }

  @Test
  void aLargeBacklogCountsAtOnceAndASmallExcessOnlyIfItLasts() {
    write(0, 0);
    backlog.changed(6_000);
    assertThat(at(0)).isEqualTo(Readiness.READY);
    assertThat(at(2 * SECOND).backlog()).isEqualTo(6_000);

    write(0, 0);
    assertThat(at(3 * SECOND)).isEqualTo(Readiness.READY);
    backlog.changed(24_000);
    assertThat(at(3 * SECOND).backlog()).isEqualTo(24_000);
  }

  @Test
  void afterASnapshotAnyRecordMayBeMissing() {
    write(0, 0);
    backlog.tableReplaced();
    assertThat(at(0).backlog()).isEqualTo(TOTAL);

    write(0, 0);
    assertThat(at(0)).isEqualTo(Readiness.READY);
  }

  @Test
  void theEstimateFollowsTheMeasuredCost() {
    for (int i = 0; i < 20; i++) {
      write(1_000, SECOND);
    }
    write(1, 60 * SECOND);

    assertThat(backlog.timeFor(1_000)).isBetween(Duration.ofMillis(990), Duration.ofSeconds(1));
  }

  @Test
  void oneStalledWriteDoesNotChangeTheEstimate() {
    write(600, 2 * SECOND);

    assertThat(backlog.timeFor(1_000)).isEqualTo(Duration.ofMillis(200));
  }

  /** A high estimate makes writes start early, so only small writes are left to correct it. */
  @Test
  void smallWritesLowerAnEstimateThatIsTooHigh() {
    write(5_000, 10 * SECOND);
    assertThat(backlog.timeFor(1_000)).isEqualTo(Duration.ofSeconds(2));

    for (int i = 0; i < 3; i++) {
      write(100, SECOND / 25);
    }
    assertThat(backlog.timeFor(1_000)).isEqualTo(Duration.ofMillis(400));
  }

  @Test
  void theReadBackIsNotPartOfTheEstimate() {
    Backlog.Write write = backlog.started(0);
    Readiness unused = backlog.readiness(TOTAL, OptionalLong.of(0), 2 * SECOND);
    backlog.succeeded(write, 5_000, 10 * SECOND);

    assertThat(backlog.timeFor(5_000)).isEqualTo(Duration.ofSeconds(2));
  }
}
