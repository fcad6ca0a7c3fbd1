package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShutdownSequenceTest {
  private final List<String> executedSteps = new ArrayList<>();

  private void recordAndFail(String step) {
    executedSteps.add(step);
    throw new IllegalStateException("for the test: " + step);
  }

  @Test
  void runsAllStepsAndReportsEveryFailure() {
    Throwable failure =
        new ShutdownSequence("a test")
            .runStep("one", () -> executedSteps.add("one"))
            .runStep("two", () -> recordAndFail("two"))
            .runStep("three", () -> executedSteps.add("three"))
            .runStep(
                "four",
                () -> {
                  executedSteps.add("four");
                  throw new AssertionError("for the test: four");
                })
            .runStep("five", () -> executedSteps.add("five"))
            .logAndReturnFirstFailure();
    assertThat(executedSteps).containsExactly("one", "two", "three", "four", "five");
    assertThat(failure).hasMessageContaining("shut down two");
    assertThat(failure.getSuppressed()).hasSize(1);
    assertThat(failure.getSuppressed()[0]).hasMessageContaining("shut down four");
  }

  @Test
  void cleanShutdownReportsNoFailure() {
    assertThat(
            new ShutdownSequence("a test")
                .runStep("one", () -> executedSteps.add("one"))
                .logAndReturnFirstFailure())
        .isNull();
  }
}
