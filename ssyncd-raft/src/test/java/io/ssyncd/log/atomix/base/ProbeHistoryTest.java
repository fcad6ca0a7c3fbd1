package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ProbeHistoryTest {
  private static final long PROBE_INTERVAL = 250_000_000;

  private final ProbeHistory out = new ProbeHistory();
  private final ProbeHistory in = new ProbeHistory();
  private long now = -10 * PROBE_INTERVAL;

  /**
   * Advances time by the given number of probe intervals, and returns whether a one-way network
   * fault was reported.
   */
  private boolean runProbeIntervals(int intervals, ProbeHistory... working) {
    boolean reported = false;
    for (int i = 0; i < intervals; i++) {
      now += PROBE_INTERVAL;
      for (ProbeHistory direction : working) {
        direction.recordSuccess(now);
        reported |=
            out.isWorkingWhileOppositeDirectionFails(in, now)
                || in.isWorkingWhileOppositeDirectionFails(out, now);
      }
      reported |=
          out.isWorkingWhileOppositeDirectionFails(in, now)
              || in.isWorkingWhileOppositeDirectionFails(out, now);
    }
    return reported;
  }

  @Test
  void reportsOneWayConnectivityUntilBothDirectionsWorkAgain() {
    assertThat(runProbeIntervals(20, out, in)).isFalse();
    assertThat(runProbeIntervals(9, out)).isFalse();
    assertThat(runProbeIntervals(1, out)).isTrue();
    assertThat(in.isWorkingWhileOppositeDirectionFails(out, now)).isFalse();
    assertThat(runProbeIntervals(1, in, out)).isFalse();
  }

  @Test
  void reportsOneWayConnectivityIfInboundProbesNeverArrived() {
    assertThat(runProbeIntervals(10, out)).isFalse();
    assertThat(runProbeIntervals(1, out)).isTrue();
  }

  @Test
  void staggeredReconnectAfterOutageIsNotReportedAsOneWayConnectivity() {
    assertThat(runProbeIntervals(20, out, in)).isFalse();
    assertThat(runProbeIntervals(40)).isFalse();
    assertThat(out.hasRecentSuccess(now)).isFalse();
    assertThat(runProbeIntervals(8, out)).isFalse();
    assertThat(runProbeIntervals(20, out, in)).isFalse();
  }

  @Test
  void reportsTimeSinceLastSuccessfulProbe() {
    ProbeHistory probes = new ProbeHistory();
    assertThat(probes.timeSinceLastSuccess(0)).isNull();

    probes.recordSuccess(Duration.ofSeconds(1).toNanos());
    probes.recordSuccess(Duration.ofSeconds(2).toNanos());

    assertThat(probes.timeSinceLastSuccess(Duration.ofSeconds(182).toNanos()))
        .isEqualTo(Duration.ofMinutes(3));
  }
}
