package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Drives the pacer with a simulated clock and evenly spaced events. */
class EventReadPacerTest {
  private static final long SECOND = 1_000_000_000;

  /** The number of events that fill a socket buffer of Linux's default size. */
  private static final int SOCKET_CAPACITY = 270;

  private final EventReadPacer pacer = new EventReadPacer(0);
  private long now;
  private long pause;

  /** Simulates one second, and returns the number of events in each read. */
  private List<Integer> readForOneSecond(int eventsPerSecond) {
    List<Integer> reads = new ArrayList<>();
    long spacing = SECOND / eventsPerSecond;
    long start = now;
    long read = 0;
    while (read < eventsPerSecond) {
      now = Math.max(now + pause, start + (read + 1) * spacing);
      int events = (int) ((now - start) / spacing - read);
      read += events;
      reads.add(events);
      pause = pacer.pauseAfterRead(events, now);
    }
    return reads;
  }

  @ParameterizedTest
  @ValueSource(ints = {1_000, 10_000, 100_000, 1_000_000})
  void socketStaysMostlyEmptyAtAnySteadyRate(int rate) {
    assertThat(readForOneSecond(rate)).allMatch(events -> events < SOCKET_CAPACITY / 4);
  }

  @Test
  void socketDoesNotFillWhenTheRateJumps() {
    assertThat(readForOneSecond(1_000)).hasSizeLessThan(260);
    assertThat(readForOneSecond(60_000)).allMatch(events -> events < SOCKET_CAPACITY);
  }

  @Test
  void doesNotPauseAfterAnIsolatedEventOrDuringABacklog() {
    assertThat(pacer.pauseAfterRead(1, SECOND)).isZero();
    assertThat(pacer.pauseAfterRead(SOCKET_CAPACITY, SECOND + 1_000_000)).isZero();
  }
}
