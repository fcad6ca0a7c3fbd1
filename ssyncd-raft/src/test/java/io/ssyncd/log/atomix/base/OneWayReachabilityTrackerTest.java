package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class OneWayReachabilityTrackerTest {
  private static final long PROBE_INTERVAL = 250_000_000;

  private final OneWayReachabilityTracker out = new OneWayReachabilityTracker();
  private final OneWayReachabilityTracker in = new OneWayReachabilityTracker();
  private long now = -10 * PROBE_INTERVAL;

  /**
   * Advances time by the given number of probe intervals, and returns whether a one-way network
   * fault was reported.
   */
  private boolean runProbeIntervals(int intervals, OneWayReachabilityTracker... working) {
    boolean reported = false;
    for (int i = 0; i < intervals; i++) {
      now += PROBE_INTERVAL;
      for (OneWayReachabilityTracker direction : working) {
        direction.recordSuccess(now);
        reported |= out.isLinkOneWay(in, now) || in.isLinkOneWay(out, now);
      }
      reported |= out.isLinkOneWay(in, now) || in.isLinkOneWay(out, now);
    }
    return reported;
  }

  @Test
  void reportsOneWayConnectivityUntilBothDirectionsWorkAgain() {
    assertThat(runProbeIntervals(20, out, in)).isFalse();
    assertThat(runProbeIntervals(9, out)).isFalse();
    assertThat(runProbeIntervals(1, out)).isTrue();
    assertThat(in.isLinkOneWay(out, now)).isFalse();
    assertThat(runProbeIntervals(1, in, out)).isFalse();
  }

  @Test
  void reportsOneWayLinkIfNoInboundProbeArrives() {
    assertThat(runProbeIntervals(10, out)).isFalse();
    assertThat(runProbeIntervals(1, out)).isTrue();
  }

  @Test
  void gradualReconnectIsNotMistakenForOneWayLink() {
    assertThat(runProbeIntervals(20, out, in)).isFalse();
    assertThat(runProbeIntervals(40)).isFalse();
    assertThat(out.hasRecentSuccessfulProbe(now)).isFalse();
    assertThat(runProbeIntervals(8, out)).isFalse();
    assertThat(runProbeIntervals(20, out, in)).isFalse();
  }

  @Test
  void reportsTimeSinceLastSuccessfulProbe() {
    OneWayReachabilityTracker probes = new OneWayReachabilityTracker();
    assertThat(probes.timeSinceLastSuccess(0)).isNull();

    probes.recordSuccess(Duration.ofSeconds(1).toNanos());
    probes.recordSuccess(Duration.ofSeconds(2).toNanos());

    assertThat(probes.timeSinceLastSuccess(Duration.ofSeconds(182).toNanos()))
        .isEqualTo(Duration.ofMinutes(3));
  }
}
