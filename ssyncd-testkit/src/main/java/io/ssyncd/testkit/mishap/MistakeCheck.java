package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.mishap.MishapClientTraffic.BackendChange;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Makes one random mistake on a standby, and checks this guarantee: after {@code status} and {@code
 * drill} have both exited with 0, a crash of the leader leaves the probed paths working and loses
 * no committed session.
 *
 * <p>The leader fails in every round, which shows whether a detected mistake was harmful. The other
 * standby is in maintenance mode meanwhile, so that the election cannot avoid the mistake.
 */
final class MistakeCheck {
  private static final Duration DETECTION_TIME = Duration.ofSeconds(20);
  private static final Duration FAILOVER_LIMIT = Duration.ofSeconds(12);
  private static final Duration RECOVERY_AFTER_HARM_LIMIT = Duration.ofSeconds(60);
  private static final int NEW_CLIENTS_PER_SECOND = 2;

  private enum Detection {
    STATUS,
    DRILL,
    NONE
  }

  /**
   * @param harm what the crash did to the clients; empty if they noticed only the failover
   * @param offProbedPaths whether the clients were not served although a member's requests were
   */
  private record Outcome(
      String mistake, Detection detection, Optional<String> harm, boolean offProbedPaths) {}

  private final List<Outcome> outcomes = new ArrayList<>();
  private final List<FarmKind> farms;

  MistakeCheck(List<FarmKind> farms) {
    this.farms = farms;
  }

  void makeMistakeAndCheckOutcome(
      Random random, MishapTestbed testbed, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    List<SimulatedBalancerHost> roles = testbed.fetchBalancersWithLeaderFirst();
    int index = 1 + random.nextInt(2);
    SimulatedBalancerHost leader = roles.get(0);
    SimulatedBalancerHost standby = roles.get(index);
    SimulatedBalancerHost other = roles.get(3 - index);
    RandomMistake mistake =
        RandomMistake.draw(standby, random.nextBoolean() ? leader : other, farms, random);
    round.addNote(mistake.description() + " on " + standby + ", leader " + leader);
    testbed.traffic().startCreatingTemporaryClients(NEW_CLIENTS_PER_SECOND);
    mistake.apply().run(round::addNote);
    Thread.sleep(DETECTION_TIME.toMillis());
    Detection detection = detect(testbed, leader, round);

    other.daemon().tryRunControlCommand("maintenance", "on").ifPresent(round::addNote);
    if (detection == Detection.NONE) {
      leader.simulatePowerLoss();
    } else {
      // The others see the same as after a crash, and the round saves the restart of a JVM.
      leader.setLinkUp(false);
    }
    Outcome outcome = observeFailover(mistake.description(), detection, testbed, other, round);
    outcomes.add(outcome);
    round.addNote(outcome.harm().orElse("harmless"));
    if (detection == Detection.NONE && outcome.harm().isPresent() && !outcome.offProbedPaths()) {
      round.recordStatuses("after the failover", testbed.fetchAllStatuses());
      round.recordFailure(
          "status and drill exited with 0 after this mistake, but %s: %s."
              .formatted(outcome.harm().get(), mistake.description()));
    }

    testbed.traffic().stopCreatingTemporaryClients();
    mistake.undo().run(round::addNote);
    if (detection == Detection.NONE) {
      leader.setUpNetworkAndStartServices();
    } else {
      leader.setLinkUp(true);
    }
    if (!ConditionPoller.until(
        MishapCheck.RECOVERY_LIMIT,
        () -> other.daemon().tryRunControlCommand("maintenance", "off").isEmpty())) {
      round.failAndRequestNewCluster(other + " did not leave maintenance mode.");
    }
    SimulatedOperator operator = new SimulatedOperator(testbed);
    if (outcome.harm().isEmpty()) {
      Optional<Duration> unused =
          operator.applyRemediesUntilClusterRecovers(MishapCheck.RECOVERY_LIMIT, round);
    } else if (operator.applyRemediesUntilClusterRecovers(RECOVERY_AFTER_HARM_LIMIT).isEmpty()) {
      // The standby has served with the mistake, so the cluster may hold sessions that fit only it.
      round.addNote(
          "replaced the cluster because of "
              + StatusCommandResult.fetchFrom(leader).warnings().keySet());
      round.requestNewCluster();
    }
  }

  /** Asks only the leader, as an operator would. */
  private static Detection detect(
      MishapTestbed testbed, SimulatedBalancerHost leader, FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    round.recordStatuses("after the mistake", testbed.fetchAllStatuses());
    StatusCommandResult status = StatusCommandResult.fetchFrom(leader);
    if (!status.reportsHealthy()) {
      round.addNote("status exited " + status.exitCode() + " " + status.warnings().keySet());
      return Detection.STATUS;
    }
    Optional<String> failure = leader.daemon().tryRunDrill();
    // The standbys need a moment to catch up after the drill's last handover.
    if (failure.isEmpty()
        && !ConditionPoller.until(
            DETECTION_TIME, () -> StatusCommandResult.fetchFrom(leader).reportsHealthy())) {
      failure = Optional.of("status did not exit 0 after the drill");
    }
    round.addNote(failure.orElse("status and drill exited 0"));
    return failure.isPresent() ? Detection.DRILL : Detection.NONE;
  }

  private static Outcome observeFailover(
      String mistake,
      Detection detection,
      MishapTestbed testbed,
      SimulatedBalancerHost prober,
      FaultInjectionRoundReport round)
      throws IOException, InterruptedException {
    MishapClientTraffic traffic = testbed.traffic();
    if (!ConditionPoller.until(
        FAILOVER_LIMIT, () -> traffic.probeClientsAndReturnFirstError().isEmpty())) {
      boolean offProbedPaths = traffic.areFarmsReachableFrom(prober.namespace());
      return new Outcome(
          mistake, detection, Optional.of("clients were not served"), offProbedPaths);
    }
    // The drill may have moved clients too, so the whole round counts.
    List<BackendChange> moved =
        traffic.findBackendChanges(
            move ->
                move.backendChangedNanos() - move.previousBackendAssignedNanos()
                        > MishapCheck.ESTABLISHED_AFTER.toNanos()
                    && (move.previousBackendAssignedNanos() - round.startedAtNanos() < 0
                        || !testbed
                            .vipMonitor()
                            .hasVipMovedAroundTime(
                                move.previousBackendAssignedNanos(),
                                MishapCheck.ESTABLISHED_AFTER)));
    String harm =
        "established clients moved: " + MishapClientTraffic.formatBackendChangeCounts(moved);
    return new Outcome(
        mistake, detection, moved.isEmpty() ? Optional.empty() : Optional.of(harm), false);
  }

  String summary() {
    List<Outcome> harmful = outcomes.stream().filter(each -> each.harm().isPresent()).toList();
    StringBuilder text =
        new StringBuilder(
            "%d of %d mistakes were harmful. Of those, status caught %d, and only drill caught %d."
                .formatted(
                    harmful.size(),
                    outcomes.size(),
                    harmful.stream().filter(each -> each.detection() == Detection.STATUS).count(),
                    harmful.stream().filter(each -> each.detection() == Detection.DRILL).count()));
    for (Outcome outcome : harmful) {
      if (outcome.detection() == Detection.DRILL) {
        text.append("\nCaught only by drill: ").append(outcome.mistake());
      } else if (outcome.detection() == Detection.NONE) {
        text.append(outcome.offProbedPaths() ? "\nNot on a probed path: " : "\nMissed: ")
            .append(outcome.mistake());
      }
    }
    return text.toString();
  }
}
