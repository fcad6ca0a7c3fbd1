package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Injects faults and checks two guarantees of {@code ssyncdctl status}.
 *
 * <ul>
 *   <li>If the command exits with 0 on any member five seconds after the faults, clients are
 *       served. Cutting the leader's power then interrupts service for at most 3 s, and every
 *       client that has had its backend for at least one second keeps it.
 *   <li>The command exits with 0 on every member within 90 s after the faults are undone and the
 *       advice in its warnings is followed.
 * </ul>
 *
 * <p>These time limits are unreliable on a shared CI host. The test mode {@code ci} therefore waits
 * for each outcome instead, and checks only the clients that had their backend before the faults.
 */
final class MishapCheck {
  static final Duration ESTABLISHED_AFTER = Duration.ofSeconds(1);
  static final Duration RECOVERY_LIMIT = Duration.ofSeconds(90);

  private static final Duration DETECTION_TIME = Duration.ofSeconds(5);
  private static final Duration MAX_INTERRUPTION = Duration.ofSeconds(3);
  private static final Duration FAILOVER_LIMIT = Duration.ofSeconds(15);

  /**
   * The timeout of each wait in CI mode. It is so long that only a product defect should exceed it.
   */
  private static final Duration CONDITION_LIMIT = Duration.ofMinutes(2);

  private static final Duration SELF_HEALING_LIMIT = Duration.ofSeconds(30);
  private static final int NEW_CLIENTS_PER_SECOND = 4;

  private final boolean ciMode;
  private int failovers;
  private int movedClients;
  private Duration longestInterruption = Duration.ZERO;
  private Duration longestRecovery = Duration.ZERO;

  MishapCheck(boolean ciMode) {
    this.ciMode = ciMode;
  }

  void injectFaultsAndCheckOutcome(
      Scenario scenario, MishapTestbed testbed, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    List<SimulatedBalancerHost> roles = testbed.fetchBalancersWithLeaderFirst();
    round.addNote("leader " + roles.get(0));
    MishapClientTraffic traffic = testbed.traffic();
    traffic.startCreatingTemporaryClients(NEW_CLIENTS_PER_SECOND);
    for (Scenario.FaultInjection step : scenario.steps()) {
      step.mishap().apply().run(resolveFaultTarget(step, testbed, roles, round));
    }
    Thread.sleep(DETECTION_TIME.toMillis());
    if (ciMode) {
      awaitFaultDetectionOrRecovery(scenario, testbed);
    }
    Optional<SimulatedBalancerHost> killed = testFailoverIfReportedHealthy(testbed, round);
    traffic.stopCreatingTemporaryClients();

    if (killed.isPresent()) {
      killed.get().setUpNetworkAndStartServices();
    }
    for (int i = scenario.steps().size() - 1; i >= 0; i--) {
      Scenario.FaultInjection step = scenario.steps().get(i);
      step.mishap().undo().run(resolveFaultTarget(step, testbed, roles, round));
    }
    checkClusterBecomesHealthyAgain(testbed, round);
    List<MishapClientTraffic.BackendChange> moved =
        traffic.findBackendChanges(
            move ->
                move.longLivedClient()
                    && move.previousBackendAssignedNanos() - round.startedAtNanos() < 0);
    movedClients += moved.size();
    round.addNote(
        "established clients moved in the whole round: "
            + MishapClientTraffic.formatBackendChangeCounts(moved));
  }

  /**
   * Waits until every member has detected the faults and reports an unhealthy status. If all faults
   * are transient, also stops waiting once a member is healthy and all clients are served.
   *
   * <p>A timeout does not fail the test. After a timeout, some member still claims to be healthy,
   * and {@link #testFailoverIfReportedHealthy} tests that claim by forcing a failover.
   */
  private static void awaitFaultDetectionOrRecovery(Scenario scenario, MishapTestbed testbed)
      throws IOException, InterruptedException {
    ConditionPoller.Condition anyHealthy =
        () -> testbed.fetchAllStatuses().stream().anyMatch(StatusCommandResult::reportsHealthy);
    ConditionPoller.Condition recovered =
        () ->
            !scenario.hasPersistentFault()
                && anyHealthy.holds()
                && testbed.traffic().probeClientsAndReturnFirstError().isEmpty();
    // If all faults are transient, wait for recovery first. The failover check that follows runs
    // only if a member is healthy, so returning during a brief outage would skip that check.
    if (scenario.hasPersistentFault() || !ConditionPoller.until(SELF_HEALING_LIMIT, recovered)) {
      boolean unused =
          ConditionPoller.until(CONDITION_LIMIT, () -> !anyHealthy.holds() || recovered.holds());
    }
  }

  private static Mishap.Target resolveFaultTarget(
      Scenario.FaultInjection step,
      MishapTestbed testbed,
      List<SimulatedBalancerHost> leaderThenStandbys,
      FaultInjectionRoundReport round) {
    return new Mishap.Target(
        testbed,
        leaderThenStandbys.get(step.balancerIndex()),
        leaderThenStandbys.get(step.balancerIndex() == 0 ? 1 : 0),
        round::addNote);
  }

  /**
   * Verifies that a healthy status can be trusted. If any member reports a healthy cluster, checks
   * that clients are served, powers off the leader, and checks that clients keep their backends.
   *
   * @return the leader that was powered off; empty if no member was healthy or clients were not
   *     served
   */
  private Optional<SimulatedBalancerHost> testFailoverIfReportedHealthy(
      MishapTestbed testbed, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    List<CompletableFuture<StatusCommandResult>> responses = testbed.requestStatuses();
    Optional<StatusCommandResult> healthy = awaitFirstHealthyStatus(responses);
    Optional<SimulatedBalancerHost> killed = Optional.empty();
    if (healthy.isPresent()) {
      Optional<String> failure = testbed.traffic().probeClientsAndReturnFirstError();
      if (failure.isPresent()) {
        round.recordFailure(
            "%s exited 0, but clients were not served (%s)."
                .formatted(healthy.get().balancer(), failure.get()));
      } else {
        killed = testbed.findLeaderAccordingTo(healthy.get());
        checkFailover(testbed, round, killed.orElseThrow());
      }
    }
    List<StatusCommandResult> statuses = responses.stream().map(CompletableFuture::join).toList();
    round.recordStatuses("after the mishap", statuses);
    round.addNote(
        "exit codes after the mishap "
            + statuses.stream()
                .map(status -> status.error() == null ? "" + status.exitCode() : "none")
                .toList());
    return killed;
  }

  /**
   * Returns the first healthy status as soon as it arrives, so that a hung member does not delay
   * the check. Returns empty if no member is healthy.
   */
  private static Optional<StatusCommandResult> awaitFirstHealthyStatus(
      List<CompletableFuture<StatusCommandResult>> responses) {
    CompletableFuture<Optional<StatusCommandResult>> first = new CompletableFuture<>();
    CompletableFuture<?>[] seen =
        responses.stream()
            .map(
                response ->
                    response.thenApply(
                        status -> status.reportsHealthy() && first.complete(Optional.of(status))))
            .toArray(CompletableFuture<?>[]::new);
    CompletableFuture<Void> unused =
        CompletableFuture.allOf(seen)
            .whenComplete((all, error) -> first.complete(Optional.empty()));
    return first.join();
  }

  private void checkFailover(
      MishapTestbed testbed, FaultInjectionRoundReport round, SimulatedBalancerHost leader)
      throws IOException, InterruptedException {
    MishapClientTraffic traffic = testbed.traffic();
    traffic.interruptionTracker().reset();
    long killedAt = System.nanoTime();
    leader.simulatePowerLoss();
    // Keep measuring the service interruption until a new leader holds the VIP and serves all
    // clients. The first VIP move is not enough, because the VIP can move more than once during a
    // failover.
    boolean tookOver =
        ConditionPoller.until(
            ciMode ? CONDITION_LIMIT : FAILOVER_LIMIT,
            () ->
                testbed.fetchAllStatuses().stream()
                        .anyMatch(StatusCommandResult::isActiveLeaderHoldingVip)
                    && traffic.probeClientsAndReturnFirstError().isEmpty());
    Optional<String> failure =
        tookOver ? Optional.empty() : traffic.probeClientsAndReturnFirstError();
    Duration interruption = traffic.interruptionTracker().longestInterruption();
    long establishedBy = ciMode ? round.startedAtNanos() : killedAt - ESTABLISHED_AFTER.toNanos();
    List<MishapClientTraffic.BackendChange> moved =
        traffic.findBackendChanges(
            move ->
                move.backendChangedNanos() - killedAt > 0
                    && move.previousBackendAssignedNanos() - establishedBy < 0);

    failovers++;
    longestInterruption = Collections.max(List.of(longestInterruption, interruption));
    round.addNote(
        "killed %s at %s, interruption %s%s"
            .formatted(
                leader,
                ConditionPoller.formatSeconds(Duration.ofNanos(killedAt - round.startedAtNanos())),
                ConditionPoller.formatSeconds(interruption),
                tookOver ? "" : ", no leader took over"));
    if (failure.isPresent()) {
      round.recordFailure(
          "Clients were not served after the leader was killed (" + failure.get() + ").");
    } else if (!ciMode && interruption.compareTo(MAX_INTERRUPTION) > 0) {
      round.recordFailure(
          "Killing the leader interrupted service for "
              + ConditionPoller.formatSeconds(interruption)
              + ".");
    }
    if (!moved.isEmpty()) {
      round.recordFailure(
          "Killing the leader moved established clients: "
              + MishapClientTraffic.formatBackendChangeCounts(moved)
              + ".");
    }
    round.recordStatuses("after the failover", testbed.fetchAllStatuses());
  }

  private void checkClusterBecomesHealthyAgain(
      MishapTestbed testbed, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    Optional<Duration> time =
        new SimulatedOperator(testbed)
            .applyRemediesUntilClusterRecovers(ciMode ? CONDITION_LIMIT : RECOVERY_LIMIT, round);
    longestRecovery = Collections.max(List.of(longestRecovery, time.orElse(Duration.ZERO)));
  }

  String summary(int farmCount) {
    return ("The leader was killed in %d rounds, with a longest interruption of %s. The longest"
            + " recovery took %s. Over whole rounds, including the mishaps themselves, %d"
            + " established clients moved (%d in each round were established).")
        .formatted(
            failovers,
            ConditionPoller.formatSeconds(longestInterruption),
            ConditionPoller.formatSeconds(longestRecovery),
            movedClients,
            MishapClientTraffic.REGULAR_CLIENTS_PER_KIND * farmCount);
  }
}
