package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.status.VipHold.Vip;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class VipHoldTest {
  private final VipHold hold = new VipHold(Duration.ofSeconds(10));

  @BeforeEach
  void hasServed() {
    hold.serving();
  }

  private boolean keeps(Vip vip, boolean successorPromoted, long ms) {
    return hold.keeps(vip, true, successorPromoted, Duration.ofMillis(ms).toNanos());
  }

  @Test
  void doesNotResumeAfterTheVipHasLeft() {
    assertThat(keeps(Vip.HERE, false, 0)).isTrue();
    assertThat(keeps(Vip.ELSEWHERE, false, 1)).isFalse();
    assertThat(keeps(Vip.HERE, false, 2)).isFalse();
  }

  @Test
  void endsIfThePromotedSuccessorDoesNotPreempt() {
    assertThat(keeps(Vip.HERE, true, 0)).isTrue();
    assertThat(keeps(Vip.HERE, false, 1_000)).isTrue();
    assertThat(keeps(Vip.HERE, true, 2_000)).isTrue();
    assertThat(keeps(Vip.HERE, true, 3_500)).isFalse();
  }

  @Test
  void endsShortlyAfterTheDeadline() {
    assertThat(keeps(Vip.HERE, false, 0)).isTrue();
    assertThat(keeps(Vip.HERE, false, 11_000)).isTrue();
    assertThat(keeps(Vip.HERE, false, 11_500)).isFalse();
  }

  @Test
  void endsWithThePromotionIfTheVipIsNotWatched() {
    assertThat(keeps(Vip.UNKNOWN, false, 0)).isTrue();
    assertThat(keeps(Vip.UNKNOWN, true, 1)).isFalse();
  }

  @Test
  void lastsOneSecondOnAMemberThatCannotServe() {
    assertThat(hold.keeps(Vip.HERE, false, false, 0)).isTrue();
    assertThat(hold.keeps(Vip.HERE, false, false, Duration.ofSeconds(1).toNanos())).isFalse();
  }
}
