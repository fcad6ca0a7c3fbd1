package io.ssyncd.node.readiness;

import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import io.ssyncd.node.base.Backoff;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides when a leader that is not ready hands leadership to a better member. One thread uses it,
 * and all times are those of {@link System#nanoTime}.
 *
 * <p>Leadership settles for two reasons. While readiness is constant, each handover goes to a
 * strictly better member ({@link Ranking#isBetter}). A problem that leadership itself causes would
 * follow the leader around the cluster instead, so a member gives up leadership for it at most
 * {@value #MAX_FUTILE_HANDOVERS} times in a row.
 */
public final class HandoverPolicy {

  static final int MAX_FUTILE_HANDOVERS = 3;

  /**
   * The longest pause between two handovers, and the time after which a member counts as stable.
   */
  static final Duration STABLE = Duration.ofMinutes(1);

  private final long holdDownNanos;
  private final boolean clientsFollow;
  private final Backoff pause;

  /** The current problems of this member, by subject. */
  private final Map<String, Problem> problems = new HashMap<>();

  /** By subject, how many handovers in a row were futile: the problem ended with the leadership. */
  private final Map<String, Integer> futileHandovers = new HashMap<>();

  /** The subjects that caused the last handover, until it is known whether it was futile. */
  private final Set<String> causes = new HashSet<>();

  private MemberReadiness own = MemberReadiness.of(Map.of());
  private boolean leads;
  private long roleNanos;
  private long problemNanos;
  private long nowNanos;

  private record Problem(int level, long sinceNanos) {}

  /**
   * Creates the policy of a member without problems.
   *
   * @param holdDown how long a problem must last. It covers the age of the other members' reports,
   *     which may not show the same problem yet, and the restart of a proxy's worker.
   * @param firstPause the pause after the first handover; it doubles up to {@link #STABLE}
   * @param clientsFollow whether the VIP follows the leader. If it does not, a handover helps no
   *     client, and only a mute proxy causes one, because nothing is replicated from it anyway.
   */
  public HandoverPolicy(
      Duration holdDown, Duration firstPause, boolean clientsFollow, long nowNanos) {
    this.holdDownNanos = holdDown.toNanos();
    this.clientsFollow = clientsFollow;
    this.pause = new Backoff(firstPause, STABLE);
    this.roleNanos = nowNanos;
    this.problemNanos = nowNanos;
    this.nowNanos = nowNanos;
  }

  /** Records this member's readiness and role. Call it several times a second. */
  public void observe(MemberReadiness readiness, boolean isLeader, long now) {
    own = readiness.without(MemberReadiness.CLUSTER);
    nowNanos = now;
    if (isLeader != leads) {
      leads = isLeader;
      roleNanos = now;
    }
    Map<String, Readiness> current = own.problems();
    problems.keySet().retainAll(current.keySet());
    current.forEach(
        (subject, its) ->
            problems.merge(
                subject,
                new Problem(Ranking.level(its), now),
                (before, next) -> before.level() == next.level() ? before : next));
    if (!problems.isEmpty()) {
      problemNanos = now;
    } else if (now - problemNanos >= STABLE.toNanos()) {
      pause.reset();
    }
    if (leads && now - roleNanos >= STABLE.toNanos()) {
      causes.retainAll(problems.keySet());
      futileHandovers.keySet().retainAll(problems.keySet());
    }
    if (!leads && now - roleNanos >= holdDownNanos) {
      countFutileHandovers();
    }
  }

  private void countFutileHandovers() {
    for (String subject : causes) {
      if (problems.containsKey(subject)) {
        futileHandovers.remove(subject);
      } else {
        futileHandovers.merge(subject, 1, Integer::sum);
      }
    }
    causes.clear();
  }

  /** Returns whether this member, as the leader, would eventually hand over to the candidate. */
  public boolean wouldYieldTo(MemberReadiness candidate) {
    return yieldsTo(candidate, subject -> true);
  }

  /** Returns whether a handover to the candidate is due, because the hold-down has passed. */
  public boolean isDueTo(MemberReadiness candidate) {
    return yieldsTo(candidate, this::isSettled);
  }

  /** Returns whether the candidate serves strictly more, and has done so for the hold-down. */
  public boolean isOutdoneBy(MemberReadiness candidate) {
    return Ranking.servesMore(candidate, own)
        && yieldsTo(
            candidate, subject -> isSettled(subject) && own.get(subject).impact() == Impact.OUTAGE);
  }

  /**
   * The candidate must also improve a subject that justifies a handover, with its deliberate costs
   * included. A leader that refills its proxy thus does not yield to a standby that writes its
   * proxy only on promotion.
   */
  private boolean yieldsTo(MemberReadiness candidate, Predicate<String> eligible) {
    return Ranking.isBetter(candidate, own)
        && problems.keySet().stream()
            .filter(subject -> justifiesHandover(subject) && eligible.test(subject))
            .anyMatch(
                subject -> Ranking.level(candidate.get(subject)) < Ranking.level(own.get(subject)));
  }

  private boolean justifiesHandover(String subject) {
    Readiness its = own.get(subject);
    if (futileHandovers.getOrDefault(subject, 0) >= MAX_FUTILE_HANDOVERS && !predates(subject)) {
      return false;
    }
    if (!clientsFollow) {
      return its.impact() == Impact.NOT_REPLICATED;
    }
    // A backlog of less than a second is written before a handover would finish.
    return its.impact() != Impact.DELAY || its.estimate().compareTo(Readiness.MAX_DELAY) > 0;
  }

  /** A problem that this member already had as a follower is not caused by leadership. */
  private boolean predates(String subject) {
    Problem problem = problems.get(subject);
    return !leads || (problem != null && problem.sinceNanos() - roleNanos < 0);
  }

  private boolean isSettled(String subject) {
    Problem problem = problems.get(subject);
    return problem != null && nowNanos - problem.sinceNanos() >= holdDownNanos;
  }

  /** Records that a handover starts, and returns the pause before the next one. */
  public Duration handoverStarted() {
    problems.keySet().stream().filter(this::justifiesHandover).forEach(causes::add);
    return pause.next();
  }
}
