package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class InotifyBudgetTest {
  private long limit = 8192;
  private long nanos;
  private final InotifyBudget budget = new InotifyBudget(() -> limit, () -> 4, () -> nanos);
  private final InotifyBudget.Share large = budget.newShare();
  private final InotifyBudget.Share small = budget.newShare();

  @BeforeEach
  void acquire() throws IOException {
    large.acquireInstance();
    small.acquireInstance();
  }

  @Test
  void leavesHalfOfTheInstances() throws IOException {
    assertThatThrownBy(budget.newShare()::acquireInstance)
        .hasMessageContaining("max_user_instances");
    large.release();
    budget.newShare().acquireInstance();
  }

  @Test
  void largeTreeMakesRoomForASmallOne() {
    assertThat(large.spareWatches(6144)).isZero();
    assertThat(small.spareWatches(10)).isEqualTo(54);
    assertThat(large.spareWatches(6144)).isEqualTo(-10);
    large.release();
    assertThat(small.spareWatches(10)).isEqualTo(6134);
  }

  @Test
  void refusalLowersTheShareForAnHourOrUntilTheLimitChanges() {
    large.setWatches(1000);
    large.onWatchRefused();
    nanos += Duration.ofMinutes(59).toNanos();
    assertThat(large.spareWatches(1000)).isEqualTo(-250);
    nanos += Duration.ofMinutes(1).toNanos();
    assertThat(large.spareWatches(1000)).isEqualTo(5144);

    large.onWatchRefused();
    limit = 20_000;
    nanos += Duration.ofSeconds(1).toNanos();
    assertThat(large.spareWatches(1000)).isEqualTo(14_000);
  }
}
