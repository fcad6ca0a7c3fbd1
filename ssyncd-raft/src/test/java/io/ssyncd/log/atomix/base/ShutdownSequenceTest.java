package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShutdownSequenceTest {
  private final List<String> taken = new ArrayList<>();

  private void fails(String step) {
    taken.add(step);
    throw new IllegalStateException("for the test: " + step);
  }

  @Test
  void runsAllStepsAndReportsEveryFailure() {
    Throwable told =
        new ShutdownSequence("a test")
            .runStep("one", () -> taken.add("one"))
            .runStep("two", () -> fails("two"))
            .runStep("three", () -> taken.add("three"))
            .runStep(
                "four",
                () -> {
                  taken.add("four");
                  throw new AssertionError("for the test: four");
                })
            .runStep("five", () -> taken.add("five"))
            .finish();
    assertThat(taken).containsExactly("one", "two", "three", "four", "five");
    assertThat(told).hasMessageContaining("shut down two");
    assertThat(told.getSuppressed()).hasSize(1);
    assertThat(told.getSuppressed()[0]).hasMessageContaining("shut down four");
  }

  @Test
  void cleanShutdownReportsNoFailure() {
    assertThat(new ShutdownSequence("a test").runStep("one", () -> taken.add("one")).finish())
        .isNull();
  }
}
