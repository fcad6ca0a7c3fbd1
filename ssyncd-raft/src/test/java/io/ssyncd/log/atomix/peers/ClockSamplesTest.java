package io.ssyncd.log.atomix.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.internal.ClockOffset;
import java.time.Duration;
import java.util.Objects;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ClockSamplesTest {
  /**
   * The offset of the local wall clock from the local monotonic clock, in microseconds (about 50
   * years).
   */
  private static final long WALL = 1_600_000_000_000_000L;

  private final ClockSamples samples = new ClockSamples();

  /**
   * Adds a sample with the given one-way latencies, from a peer whose clock is 1,000 microseconds
   * ahead.
   */
  private void addSample(long at, long outboundMicros, long returnMicros) {
    addSample(at, outboundMicros, returnMicros, 1000);
  }

  private void addSample(long at, long outboundMicros, long returnMicros, long ahead) {
    long received = WALL + at + outboundMicros + ahead;
    samples.add(at, received, received + 10, at + outboundMicros + 10 + returnMicros);
  }

  private Duration estimatedOffset() {
    return Objects.requireNonNull(samples.estimateOffset(WALL)).ahead();
  }

  private static Duration micros(long micros) {
    return Duration.ofNanos(micros * 1000);
  }

  @Test
  void offsetIsUnknownWithoutSamples() {
    assertThat(samples.estimateOffset(WALL)).isNull();
  }

  @Test
  void symmetricLatencyGivesExactOffset() {
    addSample(0, 300, 300);
    assertThat(samples.estimateOffset(WALL)).isEqualTo(new ClockOffset(micros(1000), micros(300)));
  }

  @Test
  void usesSampleWithShortestRoundTrip() {
    addSample(0, 5000, 100);
    addSample(10_000, 110, 100);
    addSample(20_000, 100, 9000);
    assertThat(samples.estimateOffset(WALL)).isEqualTo(new ClockOffset(micros(1005), micros(105)));
  }

  @Test
  void oldSamplesAreForgotten() {
    addSample(0, 10, 10);
    for (int i = 1; i <= ClockSamples.WINDOW; i++) {
      addSample(i * 1000L, 100, 100, 3000);
    }
    assertThat(estimatedOffset()).isEqualTo(micros(3000));
  }

  @Test
  void discardsSampleWithNegativeRoundTrip() {
    samples.add(10_000, WALL, WALL, 5000);
    assertThat(samples.estimateOffset(WALL)).isNull();
  }

  /**
   * Regression test: after a peer's clock was stepped, the old offset was reported until the best
   * old sample expired.
   */
  @Test
  void detectsRemoteClockStepAtNextSample() {
    for (int i = 0; i < ClockSamples.WINDOW; i++) {
      addSample(i * 1000L, 10, 10);
    }
    addSample(100_000, 500, 700, 3_600_000_000L);
    assertThat(estimatedOffset()).isEqualTo(micros(3_600_000_000L - 100));
    addSample(101_000, 10, 10, 3_600_000_000L);
    assertThat(estimatedOffset()).isEqualTo(micros(3_600_000_000L));
  }

  @Test
  void highLatencyIsNotMistakenForClockStep() {
    addSample(0, 10, 10);
    addSample(1000, 400_000, 10);
    assertThat(estimatedOffset()).isEqualTo(micros(1000));
  }

  @Test
  void estimatedPeerOffsetReflectsLocalClockStepImmediately() {
    addSample(0, 10, 10);
    assertThat(Objects.requireNonNull(samples.estimateOffset(WALL + 60_000_000)).ahead())
        .isEqualTo(micros(1000 - 60_000_000));
  }

  @Test
  void estimatedClockOffsetIsAlwaysWithinReportedErrorBound() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    SplittableRandom random = new SplittableRandom(seed);
    for (int i = 0; i < 10_000; i++) {
      addSample(i * 250_000L, random.nextLong(20_000), random.nextLong(20_000));
      ClockOffset offset = Objects.requireNonNull(samples.estimateOffset(WALL));
      assertThat(offset.ahead().minus(micros(1000)).abs())
          .as("-Dssyncd.seed=%d", seed)
          .isLessThanOrEqualTo(offset.error().plus(micros(1)));
    }
  }
}
