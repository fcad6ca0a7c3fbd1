package io.ssyncd.daemon.page;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class UpstreamDrainTest {
  private static final long STOP_MS = 60_000;
  private static final LongFunction<String> BETTER_EXISTS =
      ms -> ms <= STOP_MS ? "serving" : ms < STOP_MS + 1_500 ? "outranked" : "withdrawn";

  private final UpstreamDrain drain = new UpstreamDrain();

  private void check(@Nullable String verdict, @Nullable String address, long ms) {
    drain.onCheck(verdict, address, TimeUnit.MILLISECONDS.toNanos(ms));
  }

  /** Runs one checker for each interval, and returns how long the stop waits. */
  private long drainMs(LongFunction<@Nullable String> verdictAt, int... intervalsMs) {
    for (long ms = 0; ; ms += 100) {
      if (ms % 500 == 0) {
        check(verdictAt.apply(ms), null, ms);
      }
      for (int interval : intervalsMs) {
        if (ms % interval == 0) {
          check(verdictAt.apply(ms), "every " + interval, ms);
        }
      }
      if (ms == STOP_MS) {
        drain.begin(TimeUnit.MILLISECONDS.toNanos(ms));
      }
      if (ms >= STOP_MS && drain.isOver(TimeUnit.MILLISECONDS.toNanos(ms))) {
        return ms - STOP_MS;
      }
    }
  }

  @Test
  void waitsUntilTheSlowestCheckerWasRefusedThreeTimes() {
    assertThat(drainMs(BETTER_EXISTS, 1_000, 5_000)).isEqualTo(15_500);
  }

  @Test
  void refusesAFastCheckerForSixSeconds() {
    assertThat(drainMs(BETTER_EXISTS, 500)).isEqualTo(7_500);
  }

  @Test
  void doesNotWaitWithoutAnUpstreamBalancer() {
    assertThat(drainMs(BETTER_EXISTS)).isZero();
  }

  @Test
  void ignoresASingleRequestAndACheckerThatHasLeft() {
    check("serving", "left", -2_000);
    check("serving", "left", -1_000);
    check("serving", "operator", STOP_MS - 2_000);
    assertThat(drainMs(BETTER_EXISTS)).isZero();
  }

  @Test
  void waitsForTheSecondCheckOfANewChecker() {
    check("serving", "new", STOP_MS - 500);
    assertThat(drainMs(BETTER_EXISTS)).isEqualTo(1_500);
  }

  @Test
  void waitsTwoSecondsIfNoBetterBalancerExists() {
    assertThat(drainMs(ms -> "serving", 10_000)).isEqualTo(2_000);
  }

  @Test
  void doesNotWaitIfTheBalancerIsWithdrawnAlready() {
    assertThat(drainMs(ms -> "withdrawn", 1_000)).isZero();
  }

  @Test
  void givesUpOnASlowChecker() {
    assertThat(drainMs(BETTER_EXISTS, 20_000)).isEqualTo(UpstreamDrain.MAX_TIME.toMillis());
  }

  @Test
  void forgetsTheOldestOfTooManyCheckers() {
    check("serving", "first", 0);
    check("serving", "first", 5_000);
    drain.begin(TimeUnit.SECONDS.toNanos(7));
    assertThat(drain.isOver(TimeUnit.SECONDS.toNanos(7))).isFalse();
    for (int i = 0; i < UpstreamDrain.MAX_CHECKERS; i++) {
      check("serving", "scanner " + i, 5_000);
    }
    assertThat(drain.isOver(TimeUnit.SECONDS.toNanos(7))).isTrue();
  }
}
