package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class CancellableTaskTest {
  private final CancellableTask<String> task = CancellableTask.of(() -> "done");

  private void endsWith(Class<? extends Exception> reason) {
    task.run();
    assertThat(task.result())
        .failsWithin(Duration.ZERO)
        .withThrowableOfType(ExecutionException.class)
        .withCauseInstanceOf(reason);
  }

  @Test
  void expiredTaskFailsWithATimeout() {
    task.expire("too long");
    assertThat(task.isCancelled()).isFalse();
    endsWith(TimeoutException.class);
  }

  @Test
  void taskStoppedAfterExpiryCountsAsCancelled() {
    task.expire("too long");
    task.stop();
    assertThat(task.isCancelled()).isTrue();
    endsWith(InterruptedException.class);
  }
}
