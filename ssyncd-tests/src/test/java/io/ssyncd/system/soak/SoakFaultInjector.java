package io.ssyncd.system.soak;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonMember;
import io.ssyncd.testkit.ExternalCommand;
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
 * Draws faults from a seed and does them, without waiting for their ends: {@link #tick} brings back
 * what is due. One member, {@link #longLivedMember}, is never killed nor restarted, so that one
 * process lives through the whole soak and what it holds can be compared over time; whatever else
 * happens to it.
 *
 * <p>Used by one thread.
 */
final class SoakFaultInjector {
  private static final Logger log = LoggerFactory.getLogger(SoakFaultInjector.class);
  private static final Duration SUSPENDED = Duration.ofSeconds(5);
  private static final Duration DEAD = Duration.ofSeconds(3);

  private record ScheduledAction(long at, Runnable what) {}

  private final DaemonCluster cluster;
  private final SoakMonitor watch;
  private final SplittableRandom random;
  private final List<ScheduledAction> due = new ArrayList<>();
  private final Map<SoakFault, Integer> done = new EnumMap<>(SoakFault.class);
  private Optional<DaemonMember> suspended = Optional.empty();
  private final List<CompletableFuture<ExternalCommand.Result>> transfers = new ArrayList<>();

  SoakFaultInjector(DaemonCluster cluster, SoakMonitor watch, long seed) {
    this.cluster = cluster;
    this.watch = watch;
    this.random = new SplittableRandom(seed);
  }

  /** The one that lives on. */
  DaemonMember longLivedMember() {
    return cluster.members().get(cluster.members().size() - 1);
  }

  /** The next fault, to a cluster with this leader. */
  void injectFault(DaemonMember leader) {
    SoakFault fault = SoakFault.values()[random.nextInt(SoakFault.values().length)];
    int draw = random.nextInt(Integer.MAX_VALUE);
    if (fault == SoakFault.KILL_LEADER && leader == longLivedMember()) {
      fault = SoakFault.TRANSFER;
    }
    DaemonMember victim = victim(fault, leader, draw);
    log.info("{} {}, led by {}", fault, victim.name(), leader.name());
    watch.setPhase(fault + " " + victim.name());
    done.merge(fault, 1, Integer::sum);
    switch (fault) {
      case KILL_LEADER, KILL_FOLLOWER -> {
        victim.kill();
        // A daemon that is killed may leave its Pound deaf, and so, in time, all of them.
        cluster.restartPoundIfNoneSendsEvents(victim);
        schedule(DEAD, victim::start);
      }
      case SUSPEND -> {
        victim.daemon().suspend();
        suspended = Optional.of(victim);
        schedule(SUSPENDED, () -> resume(victim));
      }
      case RESTART -> {
        ExternalCommand.run(List.of("kill", Long.toString(victim.daemon().pid()))).assertSuccess();
        schedule(Duration.ZERO, () -> startWhenDead(victim));
      }
      case TRANSFER -> transfers.add(CompletableFuture.supplyAsync(() -> transfer(victim)));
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

  private static ExternalCommand.Result transfer(DaemonMember to) {
    ExternalCommand.Result result = to.runCtl("switch", "master");
    if (result.exit() != 0) {
      log.info("switch master at {}: {} {}", to.name(), result.exit(), result.err().strip());
    }
    return result;
  }

  private DaemonMember victim(SoakFault fault, DaemonMember leader, int draw) {
    List<DaemonMember> candidates =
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

  private void resume(DaemonMember victim) {
    victim.daemon().resume();
    suspended = Optional.empty();
  }

  /**
   * Whether its daemon stands still, by our doing. Its Pounds wait for it, and so would whoever
   * asks them for more than their counters.
   */
  boolean isSuspended(DaemonMember member) {
    return suspended.filter(member::equals).isPresent();
  }

  private void startWhenDead(DaemonMember member) {
    if (member.isAlive()) {
      schedule(Duration.ofMillis(100), () -> startWhenDead(member));
    } else {
      member.start();
    }
  }

  private void schedule(Duration time, Runnable what) {
    due.add(new ScheduledAction(System.nanoTime() + time.toNanos(), what));
  }

  /** Does what is due; fails if a daemon died that nobody killed. */
  void tick() {
    long now = System.nanoTime();
    for (ScheduledAction one : List.copyOf(due)) {
      if (one.at - now <= 0) {
        due.remove(one);
        one.what.run();
      }
    }
    if (due.isEmpty() && cluster.running().size() < cluster.members().size()) {
      throw new AssertionError("a daemon ended by itself" + cluster.describe());
    }
  }

  /** Whether all that was struck was brought back. */
  boolean isIdle() {
    return due.isEmpty() && transfers.stream().allMatch(CompletableFuture::isDone);
  }

  /** How many of each, one line. */
  String report() {
    long refused = transfers.stream().filter(t -> t.join().exit() != 0).count();
    int all = done.values().stream().mapToInt(Integer::intValue).sum();
    return all + " " + done + "; transfers that were refused: " + refused + "\n";
  }
}
