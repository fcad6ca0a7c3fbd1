package io.ssyncd.node.readiness;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class WithdrawalTest {
  private static final MemberReadiness HEALTHY = MemberReadiness.of(Map.of());
  private static final MemberReadiness DOWN = outageOf("haproxy");
  private static final MemberReadiness BEHIND =
      HEALTHY.with("haproxy", Readiness.catchingUp("behind", 0, Duration.ZERO));

  private static MemberReadiness outageOf(String subject) {
    return HEALTHY.with(subject, Readiness.unavailable(subject + " fails"));
  }

  private static Optional<String> reason(MemberReadiness own, MemberReadiness... others) {
    return Withdrawal.findReason(own, true, false, List.of(others));
  }

  @Test
  void aLocalFaultOfTheProxyOrAProbeWithdraws() {
    assertThat(reason(DOWN, DOWN, HEALTHY)).contains("haproxy fails");
    assertThat(reason(DOWN, BEHIND)).isPresent();
    assertThat(reason(DOWN)).isPresent();
    assertThat(reason(outageOf("probe shop"), HEALTHY)).isPresent();
  }

  @Test
  void aFaultThatNoOtherBalancerIsFreeOfWithdrawsNone() {
    assertThat(reason(DOWN, DOWN, outageOf(MemberReadiness.MAINTENANCE))).isEmpty();
  }

  @Test
  void theQuorumLagFilesAndOtherRecordKindsDoNotCount() {
    for (String subject :
        List.of("cluster", "daemon", "files certs", "dataset db", "http f1", "nft")) {
      assertThat(reason(outageOf(subject), HEALTHY)).as(subject).isEmpty();
    }
    assertThat(reason(BEHIND, HEALTHY)).isEmpty();
    assertThat(Withdrawal.findReason(outageOf("http f1"), false, false, List.of(HEALTHY)))
        .isPresent();
  }

  @Test
  void maintenanceAlwaysWithdraws() {
    assertThat(reason(outageOf(MemberReadiness.MAINTENANCE), DOWN)).isPresent();
  }

  @Test
  void onlyABalancerThatHasCaughtUpIsKnownToServeWithTheState() {
    List<MemberReadiness> others =
        List.of(
            DOWN, BEHIND, outageOf(MemberReadiness.DAEMON), outageOf(MemberReadiness.MAINTENANCE));
    assertThat(Withdrawal.anyServesWithState(others, true)).isFalse();
    assertThat(Withdrawal.anyServesWithState(List.of(outageOf("http f1")), false)).isFalse();
    assertThat(Withdrawal.anyServesWithState(List.of(DOWN, outageOf("cluster")), true)).isTrue();
  }

  @Test
  void aRefillWithdrawsOnlyIfAnotherBalancerIsFilled() {
    assertThat(Withdrawal.findReason(HEALTHY, true, true, List.of(BEHIND, HEALTHY))).isPresent();
    assertThat(Withdrawal.findReason(HEALTHY, true, true, List.of(BEHIND, DOWN))).isEmpty();
  }
}
