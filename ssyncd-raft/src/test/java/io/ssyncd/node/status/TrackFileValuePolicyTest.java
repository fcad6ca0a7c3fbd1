package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LoopbackCluster;
import io.ssyncd.log.Role;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.leader.PromotionState;
import io.ssyncd.node.status.TrackFileValuePolicy.RelativeReadiness;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TrackFileValuePolicyTest {
  private static final long SECOND = 1_000_000_000L;
  @TempDir Path directory;
  private boolean outOfService;
  private boolean restorePending;

  private TrackFileValuePolicy policy(NodeConfig.Gate gate) {
    LoopbackCluster log = new LoopbackCluster(directory, "a", "b");
    return new TrackFileValuePolicy(
        new NodeConfig(
            directory,
            log.config("a"),
            List.of(),
            new NodeConfig.Promotion(
                List.of(), List.of(), Optional.empty(), Duration.ofSeconds(10), gate),
            new NodeConfig.Limits(1, 1),
            NodeConfig.DIGEST_EVERY,
            List.of()),
        () -> outOfService,
        () -> restorePending);
  }

  private static LogStatus log(Role role, @Nullable String leader, boolean quorum) {
    return new LogStatus(role, leader, 1, 0, 0, quorum);
  }

  private static PromotionState.PromotionSnapshot view(
      NodeState state, boolean leads, long elected, boolean done) {
    return new PromotionState.PromotionSnapshot(state, Instant.EPOCH, leads, elected, done, 0);
  }

  private static int value(
      TrackFileValuePolicy policy,
      PromotionState.PromotionSnapshot view,
      LogStatus status,
      long nowNanos) {
    return policy.trackValueForRoleAndQuorum(view, status, false, false, nowNanos).value();
  }

  private static final PromotionState.PromotionSnapshot FOLLOWER =
      view(NodeState.FOLLOWER, false, 0, false);

  @Test
  void leaderGetsFullVrrpPriorityOnlyAfterRestoringSessions() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    LogStatus leading = log(Role.LEADER, "a", true);
    assertThat(value(policy, view(NodeState.WRITING, true, 0, false), leading, SECOND))
        .isEqualTo(-254);
    assertThat(value(policy, view(NodeState.WRITING, true, 0, false), leading, 10 * SECOND))
        .isEqualTo(50);
    assertThat(value(policy, view(NodeState.VERIFIED, true, 0, true), leading, 11 * SECOND))
        .isEqualTo(100);
    assertThat(
            value(
                policy,
                view(NodeState.VERIFIED, true, 0, true),
                log(Role.LEADER, "a", false),
                SECOND))
        .isEqualTo(50);
  }

  @Test
  void quorumLossLowersVrrpPriorityOfLeader() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    assertThat(
            value(
                policy,
                view(NodeState.INGESTING, true, 0, true),
                log(Role.LEADER, "a", true),
                SECOND))
        .isEqualTo(100);
    LogStatus alone = log(Role.CANDIDATE, null, false);
    assertThat(value(policy, FOLLOWER, alone, 2 * SECOND)).isEqualTo(50);
    assertThat(value(policy, FOLLOWER, log(Role.FOLLOWER, "b", true), 3 * SECOND)).isEqualTo(-254);
    assertThat(value(policy, FOLLOWER, alone, 4 * SECOND)).isEqualTo(-254);
  }

  @Test
  void memberWithoutQuorumMayTakeVipAfterTimeout() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    LogStatus alone = log(Role.CANDIDATE, null, false);
    assertThat(value(policy, FOLLOWER, alone, SECOND)).isEqualTo(-254);
    restorePending = true;
    assertThat(value(policy, FOLLOWER, alone, 11 * SECOND)).isEqualTo(-254);
    restorePending = false;
    assertThat(value(policy, FOLLOWER, alone, 11 * SECOND)).isZero();
    policy.onRecordsRestoredWithoutQuorum();
    assertThat(value(policy, FOLLOWER, alone, 12 * SECOND)).isEqualTo(50);
  }

  @Test
  void newLeaderDelaysTakingVipFromAServingMember() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    LogStatus leading = log(Role.LEADER, "a", true);
    PromotionState.PromotionSnapshot verified = view(NodeState.VERIFIED, true, 0, true);
    assertThat(policy.trackValueForRoleAndQuorum(verified, leading, false, true, SECOND).value())
        .isEqualTo(-254);
    assertThat(policy.trackValueForRoleAndQuorum(verified, leading, false, false, SECOND).value())
        .isEqualTo(100);
    assertThat(
            policy.trackValueForRoleAndQuorum(verified, leading, false, true, 10 * SECOND).value())
        .isEqualTo(100);
  }

  @Test
  void memberWithEmptyStateDoesNotTakeTheVipFromAServingMember() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    PromotionState.PromotionSnapshot verified = view(NodeState.VERIFIED, true, 0, true);
    TrackFileValuePolicy.TrackFileValue ready =
        new TrackFileValuePolicy.TrackFileValue(100, "written");
    assertThat(policy.lowerPriorityIfPeerMayBeServing(ready, null, verified, SECOND))
        .isEqualTo(ready);
    assertThat(
            policy.lowerPriorityIfPeerMayBeServing(ready, "b may serve", verified, SECOND).value())
        .isEqualTo(-254);
    assertThat(policy.lowerPriorityIfPeerMayBeServing(ready, "b may serve", verified, 10 * SECOND))
        .isEqualTo(
            new TrackFileValuePolicy.TrackFileValue(
                0, "the replicated state is still empty, and b may serve"));
    TrackFileValuePolicy.TrackFileValue alone =
        new TrackFileValuePolicy.TrackFileValue(50, "no majority");
    assertThat(
            policy
                .lowerPriorityIfPeerMayBeServing(alone, "b may serve", FOLLOWER, 10 * SECOND)
                .value())
        .isZero();
  }

  private int trackValueWithProblem(
      NodeConfig.Gate gate,
      int value,
      TrackFileValuePolicy.RelativeReadiness rank,
      boolean yielding,
      long nowNanos) {
    MemberReadiness own = MemberReadiness.of(Map.of("nft", Readiness.notReady("no map")));
    PromotionState.PromotionSnapshot verified = view(NodeState.VERIFIED, true, 0, true);
    TrackFileValuePolicy.TrackFileValue before =
        new TrackFileValuePolicy.TrackFileValue(value, "the promotion has finished");
    TrackFileValuePolicy.TrackFileValue after =
        policy(gate).adjustForReadiness(before, own, rank, yielding, verified, nowNanos);
    if (after.value() != value) {
      assertThat(after.why()).contains("nft: no map").doesNotContain(before.why());
    }
    return after.value();
  }

  @Test
  void unreadyLeaderTemporarilyYieldsVipToHealthierMember() {
    NodeConfig.Gate strict = NodeConfig.Gate.STRICT;
    assertThat(trackValueWithProblem(strict, 100, RelativeReadiness.BEST, false, SECOND))
        .isEqualTo(50);
    assertThat(trackValueWithProblem(strict, 100, RelativeReadiness.BEHIND, true, SECOND))
        .isEqualTo(-254);
    assertThat(trackValueWithProblem(strict, 100, RelativeReadiness.BEHIND, true, 10 * SECOND))
        .isEqualTo(50);
    assertThat(
            trackValueWithProblem(
                strict, 100, RelativeReadiness.SERVES_FEWER_CLIENTS, false, SECOND))
        .isEqualTo(50);
    assertThat(
            trackValueWithProblem(
                strict, -254, RelativeReadiness.SERVES_FEWER_CLIENTS, false, SECOND))
        .isEqualTo(-254);
  }

  @Test
  void lessReadyFollowersGetLowerVrrpPriority() {
    NodeConfig.Gate priority = NodeConfig.Gate.PRIORITY;
    assertThat(trackValueWithProblem(priority, 0, RelativeReadiness.BEST, false, SECOND)).isZero();
    assertThat(trackValueWithProblem(priority, 0, RelativeReadiness.BEHIND, false, SECOND))
        .isEqualTo(-25);
    assertThat(
            trackValueWithProblem(
                priority, 0, RelativeReadiness.SERVES_FEWER_CLIENTS, false, SECOND))
        .isEqualTo(-50);
    assertThat(trackValueWithProblem(priority, 100, RelativeReadiness.BEHIND, false, SECOND))
        .isEqualTo(50);
    assertThat(
            trackValueWithProblem(
                priority, -254, RelativeReadiness.SERVES_FEWER_CLIENTS, false, SECOND))
        .isEqualTo(-254);
  }

  @Test
  void intentionallyDisabledReplicationDoesNotLowerVrrpPriority() {
    MemberReadiness own =
        MemberReadiness.of(Map.of("nft", Readiness.notReady("left out").markedAsIntentional()));
    TrackFileValuePolicy.TrackFileValue ready =
        new TrackFileValuePolicy.TrackFileValue(100, "written");
    PromotionState.PromotionSnapshot verified = view(NodeState.VERIFIED, true, 0, true);
    assertThat(
            policy(NodeConfig.Gate.STRICT)
                .adjustForReadiness(ready, own, RelativeReadiness.BEST, false, verified, SECOND))
        .isEqualTo(ready);
  }

  @Test
  void followerThatServedClientsWithoutQuorumMayKeepVip() {
    TrackFileValuePolicy policy = policy(NodeConfig.Gate.STRICT);
    LogStatus following = log(Role.FOLLOWER, "b", true);
    assertThat(policy.trackValueForRoleAndQuorum(FOLLOWER, following, true, false, SECOND).value())
        .isEqualTo(50);
    assertThat(policy.trackValueForRoleAndQuorum(FOLLOWER, following, false, false, SECOND).value())
        .isEqualTo(-254);
  }
}
