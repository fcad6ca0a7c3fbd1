package io.ssyncd.log.concurrent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DeadlineTimerTest {
  private final List<Runnable> scheduled = new ArrayList<>();
  private final AtomicLong runs = new AtomicLong();
  private final DeadlineTimer timer =
      new DeadlineTimer((delay, task) -> scheduled.add(task), () -> 0, runs::incrementAndGet);

  @Test
  void laterDeadlinesScheduleNothingUntilTheTaskHasRun() {
    timer.runBy(10);
    timer.runBy(10);
    timer.runBy(20);
    assertThat(scheduled).hasSize(1);

    scheduled.get(0).run();
    timer.runBy(20);
    assertThat(scheduled).hasSize(2);
  }

  @Test
  void earlierDeadlineReplacesTheScheduledRun() {
    timer.runBy(20);
    timer.runBy(10);

    scheduled.get(1).run();
    assertThat(runs).hasValue(1);
    scheduled.get(0).run();
    assertThat(runs).hasValue(1);
  }
}
