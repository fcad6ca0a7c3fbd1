package io.ssyncd.system.soak;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Injects random faults drawn from a seed, without waiting for recovery; {@link #tick} later
 * restarts or resumes the affected daemons. The {@link #longLivedMember} suffers every fault except
 * kills and restarts, so that its resource usage can be compared over the whole run.
 *
 * <p>Not thread-safe.
 */
final class SoakFaultInjector {
  private static final Logger log = LoggerFactory.getLogger(SoakFaultInjector.class);
  private static final Duration SUSPENDED = Duration.ofSeconds(5);
  private static final Duration DEAD = Duration.ofSeconds(3);

  private record ScheduledAction(long at, Runnable what) {}

  private final DaemonCluster cluster;
  private final SoakMonitor monitor;
  private final SplittableRandom random;
  private final List<ScheduledAction> due = new ArrayList<>();
  private final Map<SoakFault, Integer> done = new EnumMap<>(SoakFault.class);
  private Optional<TestClusterMember> suspended = Optional.empty();
  private final List<CompletableFuture<ExternalCommand.ExitCodeAndOutput>> transfers =
      new ArrayList<>();

  SoakFaultInjector(DaemonCluster cluster, SoakMonitor monitor, long seed) {
    this.cluster = cluster;
    this.monitor = monitor;
    this.random = new SplittableRandom(seed);
  }

  /** Returns the member whose daemon is never killed or restarted. */
  TestClusterMember longLivedMember() {
    return cluster.members().get(cluster.members().size() - 1);
  }

  /** Injects the next random fault, given the cluster's current leader. */
  void injectFault(TestClusterMember leader) {
    SoakFault fault = SoakFault.values()[random.nextInt(SoakFault.values().length)];
    int draw = random.nextInt(Integer.MAX_VALUE);
    if (fault == SoakFault.KILL_LEADER && leader == longLivedMember()) {
      fault = SoakFault.TRANSFER;
    }
    TestClusterMember victim = chooseVictim(fault, leader, draw);
    log.info("{} {}, led by {}", fault, victim.name(), leader.name());
    monitor.setPhase(fault + " " + victim.name());
    done.merge(fault, 1, Integer::sum);
    switch (fault) {
      case KILL_LEADER, KILL_FOLLOWER -> {
        victim.kill();
        // Killing a daemon can make its Pound stop sending session events. Eventually that would
        // affect every Pound.
        cluster.restartPoundIfFarmSendsNoEvents(victim);
        schedule(DEAD, victim::start);
      }
      case SUSPEND -> {
        victim.daemonProcess().suspend();
        suspended = Optional.of(victim);
        schedule(SUSPENDED, () -> resume(victim));
      }
      case RESTART -> {
        ExternalCommand.run(List.of("kill", Long.toString(victim.daemonProcess().pid())))
            .assertSuccess();
        schedule(Duration.ZERO, () -> startWhenDead(victim));
      }
      case TRANSFER ->
          transfers.add(CompletableFuture.supplyAsync(() -> transferLeadershipTo(victim)));
      case RESTART_POUND ->
          victim
              .pounds()
              .values()
              .forEach(
                  pound -> {
                    pound.kill();
                    pound.start();
                  });
    }
  }

  private static ExternalCommand.ExitCodeAndOutput transferLeadershipTo(TestClusterMember to) {
    ExternalCommand.ExitCodeAndOutput result = to.runCtl("switch", "master");
    if (result.exitCode() != 0) {
      log.info("switch master at {}: {} {}", to.name(), result.exitCode(), result.stderr().strip());
    }
    return result;
  }

  private TestClusterMember chooseVictim(SoakFault fault, TestClusterMember leader, int draw) {
    List<TestClusterMember> candidates =
        cluster.members().stream()
            .filter(
                member ->
                    switch (fault) {
                      case KILL_LEADER -> member == leader;
                      case KILL_FOLLOWER -> member != leader && member != longLivedMember();
                      case RESTART -> member != longLivedMember();
                      case TRANSFER, RESTART_POUND -> member != leader;
                      case SUSPEND -> true;
                    })
            .toList();
    return candidates.get(draw % candidates.size());
  }

  private void resume(TestClusterMember victim) {
    victim.daemonProcess().resume();
    suspended = Optional.empty();
  }

  /**
   * Returns whether this injector has suspended the member's daemon. The member's Pounds may then
   * block, as would any request to them other than for counters.
   */
  boolean isSuspended(TestClusterMember member) {
    return suspended.filter(member::equals).isPresent();
  }

  private void startWhenDead(TestClusterMember member) {
    if (member.isAlive()) {
      schedule(Duration.ofMillis(100), () -> startWhenDead(member));
    } else {
      member.start();
    }
  }

  private void schedule(Duration time, Runnable what) {
    due.add(new ScheduledAction(System.nanoTime() + time.toNanos(), what));
  }

  /**
   * Runs the scheduled restarts and resumes that are due. Fails if a daemon exited without being
   * killed.
   */
  void tick() {
    long now = System.nanoTime();
    for (ScheduledAction one : List.copyOf(due)) {
      if (one.at - now <= 0) {
        due.remove(one);
        one.what.run();
      }
    }
    if (due.isEmpty() && cluster.runningMembers().size() < cluster.members().size()) {
      throw new AssertionError(
          "a daemon ended by itself" + cluster.describeMemberStatusesAndLogTails());
    }
  }

  /**
   * Returns whether all affected daemons have been restarted or resumed and all leadership
   * transfers have finished.
   */
  boolean isIdle() {
    return due.isEmpty() && transfers.stream().allMatch(CompletableFuture::isDone);
  }

  /** Returns a one-line summary with the number of injected faults of each type. */
  String report() {
    long refused = transfers.stream().filter(t -> t.join().exitCode() != 0).count();
    int all = done.values().stream().mapToInt(Integer::intValue).sum();
    return all + " " + done + "; transfers that were refused: " + refused + "\n";
  }
}
