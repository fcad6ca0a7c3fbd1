package io.ssyncd.node.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class CancellableTaskTest {
  private final CancellableTask<String> task = CancellableTask.of(() -> "done");

  private void assertFailsWith(Class<? extends Exception> reason) {
    task.run(() -> 0);
    assertThat(task.result())
        .failsWithin(Duration.ZERO)
        .withThrowableOfType(ExecutionException.class)
        .withCauseInstanceOf(reason);
  }

  @Test
  void expiredTaskFailsWithATimeout() {
    task.cancelAsTimedOut("too long");
    assertThat(task.isCancelled()).isFalse();
    assertFailsWith(TimeoutException.class);
  }

  @Test
  void explicitCancellationOverridesEarlierTimeout() {
    task.cancelAsTimedOut("too long");
    task.cancel();
    assertThat(task.isCancelled()).isTrue();
    assertFailsWith(InterruptedException.class);
  }
}
