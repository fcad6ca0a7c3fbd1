package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Tests one way of changing the leader while new clients keep arriving. It checks these rules:
 *
 * <ul>
 *   <li>Every long-lived client keeps its backend.
 *   <li>A newly arrived client may change its backend only if it was first served within one second
 *       of a VIP move.
 *   <li>A planned handover moves the VIP exactly once.
 *   <li>After a planned handover, {@code ssyncdctl status} exits with 0 on all members within 10 s
 *       after the former leader is back in service.
 * </ul>
 */
final class HandoverUnderTrafficCheck {
  private static final int NEW_CLIENTS_PER_SECOND = 20;

  /**
   * How long the test generates new clients before a leadership handover, and again after the
   * handover.
   */
  private static final Duration MARGIN = Duration.ofSeconds(2);

  private static final Duration NEAR_VIP_MOVE = Duration.ofSeconds(1);
  private static final Duration HEALTHY_AFTER_PLANNED = Duration.ofSeconds(10);
  private static final Duration TAKEOVER_LIMIT = Duration.ofSeconds(30);

  private final HandoverMethod handover;
  private final List<String> vipPaths = new ArrayList<>();
  private int establishedMoved;
  private long newClients;
  private int newMovedNearVipMove;
  private int newMovedOtherwise;
  private Duration longestInterruption = Duration.ZERO;
  private Duration longestRecovery = Duration.ZERO;

  HandoverUnderTrafficCheck(HandoverMethod handover) {
    this.handover = handover;
  }

  void performHandoverAndCheckOutcome(
      Random random, MishapTestbed testbed, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    List<SimulatedBalancerHost> roles = testbed.fetchBalancersWithLeaderFirst();
    SimulatedBalancerHost leader = roles.get(0);
    MishapClientTraffic traffic = testbed.traffic();
    traffic.startCreatingTemporaryClients(NEW_CLIENTS_PER_SECOND);
    Thread.sleep(MARGIN.toMillis());
    traffic.interruptionTracker().reset();
    handover
        .tryStartHandover(leader, roles.get(1 + random.nextInt(2)))
        .ifPresent(round::recordFailure);
    if (!ConditionPoller.until(
        TAKEOVER_LIMIT,
        () ->
            testbed.fetchAllStatuses().stream()
                .anyMatch(StatusCommandResult::isActiveLeaderHoldingVip))) {
      round.recordFailure(
          "No leader held the VIP within " + ConditionPoller.formatSeconds(TAKEOVER_LIMIT) + ".");
    }
    round.recordStatuses("after the handover", testbed.fetchAllStatuses());
    long servingAt = System.nanoTime();
    handover.returnFormerLeaderToService(leader);
    // Wait until the former leader's daemon responds, so that JVM startup does not count as
    // recovery time. Ignore a timeout, because the subsequent wait for recovery reports a daemon
    // that never responds.
    boolean unused =
        ConditionPoller.until(
            TAKEOVER_LIMIT, () -> StatusCommandResult.fetchFrom(leader).error() == null);
    Optional<Duration> recovery =
        new SimulatedOperator(testbed)
            .applyRemediesUntilClusterRecovers(MishapCheck.RECOVERY_LIMIT, round);
    TimeUnit.NANOSECONDS.sleep(MARGIN.minus(ConditionPoller.elapsedSince(servingAt)).toNanos());
    traffic.stopCreatingTemporaryClients();
    traffic
        .probeClientsAndReturnFirstError()
        .ifPresent(failure -> round.recordFailure("Clients were not served (" + failure + ")."));

    Duration interruption = traffic.interruptionTracker().longestInterruption();
    longestInterruption = Collections.max(List.of(longestInterruption, interruption));
    round.addNote("interruption " + ConditionPoller.formatSeconds(interruption));
    checkRecoveryTime(recovery.orElse(MishapCheck.RECOVERY_LIMIT), round);
    checkVipMovedDirectlyToNewLeader(
        leader, testbed.vipMonitor().newVipHoldersSince(round.startedAtNanos()), round);
    checkClientsKeptTheirBackends(testbed, round);
  }

  private void checkRecoveryTime(Duration recoveryTime, FaultInjectionRoundReport round) {
    longestRecovery = Collections.max(List.of(longestRecovery, recoveryTime));
    if (handover.isPlanned() && recoveryTime.compareTo(HEALTHY_AFTER_PLANNED) > 0) {
      round.recordFailure(
          "The members needed "
              + ConditionPoller.formatSeconds(recoveryTime)
              + " to become healthy.");
    }
  }

  private void checkVipMovedDirectlyToNewLeader(
      SimulatedBalancerHost formerLeader,
      List<SimulatedBalancerHost> newVipHolders,
      FaultInjectionRoundReport round) {
    String path =
        formerLeader + newVipHolders.stream().map(each -> ">" + each).collect(Collectors.joining());
    vipPaths.add(path);
    round.addNote("VIP " + path);
    if (handover.isPlanned()
        && (newVipHolders.size() != 1 || newVipHolders.contains(formerLeader))) {
      round.recordFailure("The VIP did not move directly to the new leader: " + path + ".");
    }
  }

  private void checkClientsKeptTheirBackends(
      MishapTestbed testbed, FaultInjectionRoundReport round) {
    MishapClientTraffic traffic = testbed.traffic();
    List<MishapClientTraffic.BackendChange> established =
        traffic.findBackendChanges(MishapClientTraffic.BackendChange::longLivedClient);
    Map<Boolean, List<MishapClientTraffic.BackendChange>> near =
        traffic.findBackendChanges(move -> !move.longLivedClient()).stream()
            .collect(
                Collectors.partitioningBy(
                    move ->
                        testbed
                            .vipMonitor()
                            .hasVipMovedAroundTime(
                                move.previousBackendAssignedNanos(), NEAR_VIP_MOVE)));
    List<MishapClientTraffic.BackendChange> excused = near.getOrDefault(true, List.of());
    List<MishapClientTraffic.BackendChange> others = near.getOrDefault(false, List.of());
    establishedMoved += established.size();
    newClients += traffic.countServedTemporaryClients();
    newMovedNearVipMove += excused.size();
    newMovedOtherwise += others.size();
    round.addNote(
        "moved: %s established; of %d new clients %s near a VIP move and %s others"
            .formatted(
                MishapClientTraffic.formatBackendChangeCounts(established),
                traffic.countServedTemporaryClients(),
                MishapClientTraffic.formatBackendChangeCounts(excused),
                MishapClientTraffic.formatBackendChangeCounts(others)));
    if (!established.isEmpty()) {
      round.recordFailure(
          "Established clients moved: "
              + MishapClientTraffic.formatBackendChangeCounts(established)
              + ".");
    }
    if (!others.isEmpty()) {
      round.recordFailure(
          "New clients moved that were not first served near a VIP move: %s, first served at %s."
              .formatted(
                  MishapClientTraffic.formatBackendChangeCounts(others),
                  others.stream()
                      .map(
                          move ->
                              Duration.ofNanos(
                                  move.previousBackendAssignedNanos() - round.startedAtNanos()))
                      .sorted()
                      .map(ConditionPoller::formatSeconds)
                      .distinct()
                      .toList()));
    }
  }

  String summary(int farmCount) {
    return """
    %s, %d rounds:
      established clients moved: %d of %d
      new clients moved: %d first served within 1 s of a VIP move and %d others, of %d
      longest interruption: %s
      longest time until all members exited 0: %s
      VIP holders: %s\
    """
        .formatted(
            handover,
            vipPaths.size(),
            establishedMoved,
            vipPaths.size() * MishapClientTraffic.REGULAR_CLIENTS_PER_KIND * farmCount,
            newMovedNearVipMove,
            newMovedOtherwise,
            newClients,
            ConditionPoller.formatSeconds(longestInterruption),
            ConditionPoller.formatSeconds(longestRecovery),
            String.join(", ", vipPaths));
  }
}
