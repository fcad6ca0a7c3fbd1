package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ContactsTest {
  private static final long PROBE_INTERVAL = 250_000_000;

  private final Contacts out = new Contacts();
  private final Contacts in = new Contacts();
  private long now = -10 * PROBE_INTERVAL;

  /** Lets some probe intervals pass; returns whether a one-way fault was reported in any. */
  private boolean pass(int intervals, Contacts... working) {
    boolean reported = false;
    for (int i = 0; i < intervals; i++) {
      now += PROBE_INTERVAL;
      for (Contacts direction : working) {
        direction.add(now);
        reported |= out.worksWithout(in, now) || in.worksWithout(out, now);
      }
      reported |= out.worksWithout(in, now) || in.worksWithout(out, now);
    }
    return reported;
  }

  @Test
  void reportsADirectionThatStopsUntilItWorksAgain() {
    assertThat(pass(20, out, in)).isFalse();
    assertThat(pass(9, out)).isFalse();
    assertThat(pass(1, out)).isTrue();
    assertThat(in.worksWithout(out, now)).isFalse();
    assertThat(pass(1, in, out)).isFalse();
  }

  @Test
  void reportsADirectionThatNeverWorked() {
    assertThat(pass(10, out)).isFalse();
    assertThat(pass(1, out)).isTrue();
  }

  @Test
  void ignoresAMemberThatDiesAndReconnectsOneDirectionFirst() {
    assertThat(pass(20, out, in)).isFalse();
    assertThat(pass(40)).isFalse();
    assertThat(out.isCurrent(now)).isFalse();
    assertThat(pass(8, out)).isFalse();
    assertThat(pass(20, out, in)).isFalse();
  }

  @Test
  void keepsCountingTheTimeSinceTheLastProbe() {
    Contacts probes = new Contacts();
    assertThat(probes.sinceLast(0)).isNull();

    probes.add(Duration.ofSeconds(1).toNanos());
    probes.add(Duration.ofSeconds(2).toNanos());

    assertThat(probes.sinceLast(Duration.ofSeconds(182).toNanos()))
        .isEqualTo(Duration.ofMinutes(3));
  }
}
