package io.ssyncd.node.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class VirtualTimeTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  private final NodeLoop loop = time.runtime().newLoop("ssyncd-test");
  private final List<String> events = new ArrayList<>();

  @Test
  void conditionIsCheckedOnlyAfterAChainOfTasksHasEnded() {
    loop.schedule(
        Duration.ofSeconds(5),
        () -> {
          events.add("first");
          loop.execute(() -> events.add("second"));
        });

    time.awaitThat(() -> events.contains("first"));

    assertThat(events).containsExactly("first", "second");
  }

  @Test
  void briefViolationFailsAConditionThatMustHold() {
    loop.schedule(Duration.ofMillis(2_500), () -> events.add("violation"));
    loop.schedule(Duration.ofMillis(2_501), events::clear);

    time.assertHoldsFor(Duration.ofSeconds(2), events::isEmpty);
    assertThatThrownBy(() -> time.assertHoldsFor(Duration.ofSeconds(2), events::isEmpty))
        .hasMessageContaining("held only for");
  }

  @Test
  void everyWaitFailsAfterTheTimeout() {
    assertThatThrownBy(() -> time.awaitThat(() -> false)).hasMessageContaining("did not hold");
    assertThatThrownBy(() -> time.awaitValue(() -> "actual", String::isEmpty))
        .hasMessageContaining("actual");
    assertThatThrownBy(() -> time.awaitDone(new CompletableFuture<>()).cancel(false))
        .hasMessageContaining("the future is done");

    assertThat(Duration.ofNanos(time.simulator().nanos()))
        .isEqualTo(VirtualTime.TIMEOUT.multipliedBy(3));
  }

  @Test
  void failureNamesTheSeed() {
    AssertionError failure = new AssertionError("for the test");

    assertThatThrownBy(() -> time.handleTestExecutionException(null, failure))
        .hasMessageContaining("-Dssyncd.seed=" + VirtualTime.SEED)
        .hasCause(failure);
  }
}
