package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.status.FormerLeaderVipGracePeriod.VipLocation;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FormerLeaderVipGracePeriodTest {
  private final FormerLeaderVipGracePeriod hold =
      new FormerLeaderVipGracePeriod(Duration.ofSeconds(10));

  @BeforeEach
  void markAsServing() {
    hold.allowKeepingVipAfterStepDown();
  }

  private boolean keepsVip(VipLocation vip, boolean successorPromoted, long ms) {
    return hold.shouldKeepVip(vip, true, successorPromoted, Duration.ofMillis(ms).toNanos());
  }

  @Test
  void formerLeaderDoesNotReclaimVipOnceItHasMoved() {
    assertThat(keepsVip(VipLocation.HERE, false, 0)).isTrue();
    assertThat(keepsVip(VipLocation.ELSEWHERE, false, 1)).isFalse();
    assertThat(keepsVip(VipLocation.HERE, false, 2)).isFalse();
  }

  @Test
  void formerLeaderReleasesVipIfReadySuccessorDoesNotTakeIt() {
    assertThat(keepsVip(VipLocation.HERE, true, 0)).isTrue();
    assertThat(keepsVip(VipLocation.HERE, false, 1_000)).isTrue();
    assertThat(keepsVip(VipLocation.HERE, true, 2_000)).isTrue();
    assertThat(keepsVip(VipLocation.HERE, true, 3_500)).isFalse();
  }

  @Test
  void formerLeaderReleasesVipIfSuccessorIsNotReadyInTime() {
    assertThat(keepsVip(VipLocation.HERE, false, 0)).isTrue();
    assertThat(keepsVip(VipLocation.HERE, false, 11_000)).isTrue();
    assertThat(keepsVip(VipLocation.HERE, false, 11_500)).isFalse();
  }

  @Test
  void readySuccessorEndsGracePeriodIfVipHolderIsUnknown() {
    assertThat(keepsVip(VipLocation.UNKNOWN, false, 0)).isTrue();
    assertThat(keepsVip(VipLocation.UNKNOWN, true, 1)).isFalse();
  }

  @Test
  void formerLeaderThatCannotServeReleasesVipAfterOneSecond() {
    assertThat(hold.shouldKeepVip(VipLocation.HERE, false, false, 0)).isTrue();
    assertThat(hold.shouldKeepVip(VipLocation.HERE, false, false, Duration.ofSeconds(1).toNanos()))
        .isFalse();
  }
}
