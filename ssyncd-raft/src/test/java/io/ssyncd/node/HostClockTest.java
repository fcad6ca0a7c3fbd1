package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.internal.HostClock;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class HostClockTest {
  private static final long HOUR = Duration.ofHours(1).toMillis();

  private long monotonicMs = 5_000;
  private long wallOffsetMs = 1_700_000_000_000L;
  private final HostClock clock =
      new HostClock(() -> monotonicMs + wallOffsetMs, () -> monotonicMs * 1_000_000);

  private void advance(long ms) {
    for (long left = ms; left > 0; left -= 1000) {
      monotonicMs += Math.min(left, 1000);
      assertThat(clock.millis()).isEqualTo(monotonicMs + wallOffsetMs);
    }
  }

  @Test
  void matchesSystemClockIfSystemClockNeverJumps() {
    advance(HOUR);
    assertThat(clock.wasSetForwardWithin(10 * HOUR)).isFalse();
    assertThat(clock.behindMillis()).isZero();
  }

  @Test
  void gradualCorrectionsAreNotClockSteps() {
    for (int i = 0; i < 3600; i++) {
      wallOffsetMs += 1;
      advance(1000);
    }
    assertThat(clock.wasSetForwardWithin(10 * HOUR)).isFalse();
  }

  @Test
  void detectsWhetherClockWasRecentlySetForward() {
    wallOffsetMs += HOUR;
    assertThat(clock.wasSetForwardWithin(300_000)).isTrue();
    advance(300_000);
    assertThat(clock.wasSetForwardWithin(300_000)).isTrue();
    advance(1);
    assertThat(clock.wasSetForwardWithin(300_000)).isFalse();
    assertThat(clock.wasSetForwardWithin(600_000)).isTrue();
    assertThat(clock.behindMillis()).isZero();
  }

  @Test
  void reportsBackwardStepUntilClockIsCorrected() {
    wallOffsetMs -= HOUR;
    assertThat(clock.behindMillis()).isEqualTo(HOUR);
    assertThat(clock.wasSetForwardWithin(HOUR)).isFalse();
    advance(HOUR);
    assertThat(clock.behindMillis()).isEqualTo(HOUR);
    wallOffsetMs += HOUR;
    assertThat(clock.behindMillis()).isZero();
  }

  @Test
  void undoingForwardClockStepDoesNotCountAsBackwardStep() {
    wallOffsetMs += HOUR;
    advance(1000);
    wallOffsetMs -= HOUR;
    assertThat(clock.behindMillis()).isZero();
  }

  @Test
  void doesNotReportBackwardClockStepLargerThanOneDay() {
    wallOffsetMs -= 25 * HOUR;
    assertThat(clock.behindMillis()).isZero();
  }

  @Test
  void clusterTimeIsUnaffectedWhenOnlyLocalClockJumps() {
    long rightMs = clock.millis();
    for (List<Long> peers :
        List.of(List.of(wallOffsetMs), List.of(wallOffsetMs, wallOffsetMs + 40))) {
      clock.setPeerClockOffsets(peers);
      for (long stepMs : new long[] {HOUR, -2 * HOUR, HOUR}) {
        wallOffsetMs += stepMs;
        assertThat(clock.clusterTimeMillis()).as("%d peers", peers.size()).isEqualTo(rightMs);
      }
      assertThat(clock.offsetFromClusterTimeMillis()).isZero();
    }
  }

  @Test
  void clusterTimeIsUnaffectedWhenOnlyOnePeerClockJumps() {
    clock.setPeerClockOffsets(List.of(wallOffsetMs + HOUR));
    assertThat(clock.offsetFromClusterTimeMillis()).isZero();
    clock.setPeerClockOffsets(List.of(wallOffsetMs + HOUR, wallOffsetMs));
    assertThat(clock.offsetFromClusterTimeMillis()).isZero();
  }

  @Test
  void clusterTimeFollowsPeersIfLocalClockWasWrongAtStartup() {
    clock.setPeerClockOffsets(List.of(wallOffsetMs + HOUR, wallOffsetMs + HOUR));
    assertThat(clock.offsetFromClusterTimeMillis()).isEqualTo(-HOUR);
    assertThat(clock.wasSetForwardWithin(1000)).as("cluster time stepped forward").isTrue();

    wallOffsetMs += HOUR;
    assertThat(clock.offsetFromClusterTimeMillis()).isZero();
  }

  @Test
  void offsetFromClusterTimeIgnoresJitterInPeerMeasurements() {
    long rightMs = wallOffsetMs;
    wallOffsetMs += HOUR + 500;
    clock.setPeerClockOffsets(List.of(rightMs + 20, rightMs + 20));
    long error = clock.offsetFromClusterTimeMillis();
    clock.setPeerClockOffsets(List.of(rightMs - 20, rightMs - 20));
    assertThat(clock.offsetFromClusterTimeMillis()).isEqualTo(error).isEqualTo(HOUR);
  }

  @Test
  void sumsRecentForwardClockSteps() {
    for (int i = 0; i < 40; i++) {
      wallOffsetMs += 3_000;
      advance(1_000);
      assertThat(clock.sumRecentForwardClockStepsMs(0)).isEqualTo(3_000);
    }
    assertThat(clock.sumRecentForwardClockStepsMs(1_000)).isEqualTo(6_000);
    assertThat(clock.sumRecentForwardClockStepsMs(HOUR)).isEqualTo(120_000);
  }
}
