package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.junit.jupiter.api.Test;

class PeriodicRaftTasksTest {
  private final List<String> ran = new ArrayList<>();
  private final LongAdder failed = new LongAdder();

  /** Regression test: the snapshot task did not run while an earlier periodic task kept failing. */
  @Test
  void failingTaskDoesNotPreventOtherTasks() {
    PeriodicRaftTasks tasks =
        new PeriodicRaftTasks(failed)
            .add("first", () -> ran.add("first"))
            .add("bad", this::throwsAlways)
            .add("worse", this::throwsAnError)
            .add("last", () -> ran.add("last"));
    tasks.run();
    tasks.run();
    assertThat(ran).containsExactly("first", "last", "first", "last");
    assertThat(failed.sum()).isEqualTo(4);
  }

  @Test
  void fatalErrorStopsRemainingTasksAndIsRethrown() {
    FatalErrorHandler halt = new FatalErrorHandler(why -> {});
    PeriodicRaftTasks tasks =
        new PeriodicRaftTasks(failed)
            .add("ledger", () -> throwHaltedError(halt))
            .add("snapshots", () -> ran.add("snapshots"));
    assertThatThrownBy(tasks::run).isInstanceOf(FatalErrorHandler.HaltedError.class);
    assertThat(ran).isEmpty();
    assertThat(failed.sum()).isZero();
  }

  private void throwsAlways() {
    throw new IllegalStateException("on purpose");
  }

  private void throwsAnError() {
    throw new AssertionError("on purpose");
  }

  private static void throwHaltedError(FatalErrorHandler halt) {
    throw halt.halt("on purpose", new IllegalStateException("on purpose"));
  }
}
