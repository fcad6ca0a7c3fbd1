package io.ssyncd.node.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class SharedInstantsTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();

  @Test
  void repeatingTasksConvergeWithoutExceedingTheirPeriods() {
    List<Long> frequent = new ArrayList<>();
    List<Long> rare = new ArrayList<>();
    try (NodeLoop loop = time.runtime().newLoop("ssyncd-test")) {
      loop.scheduleRepeating(Duration.ofMillis(250), () -> frequent.add(nowMs()));
      time.runFor(Duration.ofMillis(437));
      loop.scheduleRepeating(Duration.ofMillis(500), () -> rare.add(nowMs()));
      time.runFor(Duration.ofSeconds(10));
    }

    assertThat(frequent).containsAll(rare.subList(5, 15));
    for (int i = 1; i < rare.size(); i++) {
      assertThat(rare.get(i) - rare.get(i - 1)).isBetween(375L, 500L);
    }
  }

  private long nowMs() {
    return Math.floorDiv(time.runtime().nanoTime(), 1_000_000);
  }
}
