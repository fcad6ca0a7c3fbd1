package io.ssyncd.node.readiness;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Readiness.Impact;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Decides when a leader that is not ready transfers leadership to a better-prepared member. Not
 * thread-safe; times come from {@link System#nanoTime}.
 *
 * <p>Two rules prevent endless handovers. First, each handover goes to a strictly better member
 * ({@link Ranking#isBetter}). Second, a problem that disappeared after stepping down {@value
 * #MAX_FUTILE_HANDOVERS} times in a row is assumed to be caused by leadership itself, so that any
 * successor would have it too. For the affected resource, the member then uses the readiness that
 * it had as a follower.
 */
public final class HandoverPolicy {

  static final int MAX_FUTILE_HANDOVERS = 3;

  /**
   * The longest pause between two handovers.
   *
   * <p>A member that has led for this long also resets its counts of problems that appeared only
   * while it was the leader. The count of a problem that is currently present is kept.
   */
  static final Duration STABLE = Duration.ofMinutes(1);

  /**
   * A member counts the handovers after which its own problem disappeared, which suggests that
   * leading causes the problem. The counts are discarded after this long as a follower.
   */
  private static final Duration FUTILE_COUNT_EXPIRY = Duration.ofMinutes(10);

  private final long holdDownNanos;
  private final boolean vipFollowsLeader;
  private final Backoff pause;

  /** This member's current readiness problems, by affected resource, such as a farm. */
  private final Map<String, Problem> problems = new HashMap<>();

  /**
   * For each resource, how often in a row its problem disappeared or became less severe after this
   * member stepped down.
   */
  private final Map<String, FutileHandoverCount> futile = new HashMap<>();

  /**
   * This member's problems at the last handover, kept until it is known whether stepping down
   * resolved them.
   */
  private final Map<String, Problem> atHandover = new HashMap<>();

  /**
   * This member's readiness, without the problems that have repeatedly appeared only while it was
   * the leader.
   */
  private MemberReadiness own = MemberReadiness.of(Map.of());

  private boolean leads;
  private long roleNanos;
  private long handoverNanos;
  private long nowNanos;

  private record Problem(int level, long sinceNanos) {}

  /**
   * Counts consecutive handovers after which a problem of this member improved, which suggests that
   * leading causes the problem.
   *
   * @param level the problem's severity while this member led
   * @param times the number of such handovers
   * @param asFollower the readiness after stepping down
   */
  private record FutileHandoverCount(int level, int times, Readiness asFollower) {}

  /**
   * Creates a policy that starts with no recorded problems.
   *
   * @param holdDown how long a problem must last before a handover. The delay gives the other
   *     members time to report the same problem, and a proxy's worker time to restart.
   * @param firstPause the pause after the first handover; it doubles up to {@link #STABLE}
   * @param vipFollowsLeader whether the VIP follows the leader. If not, a handover helps no client,
   *     so the leader hands over only if its proxy sends no session events.
   */
  public HandoverPolicy(
      Duration holdDown, Duration firstPause, boolean vipFollowsLeader, long nowNanos) {
    this.holdDownNanos = holdDown.toNanos();
    this.vipFollowsLeader = vipFollowsLeader;
    this.pause = new Backoff(firstPause, STABLE);
    this.roleNanos = nowNanos;
    this.handoverNanos = nowNanos;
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
                new Problem(Ranking.severity(its), now),
                (before, next) -> before.level() == next.level() ? before : next));
    if (now - handoverNanos >= 2 * STABLE.toNanos()) {
      pause.reset();
    }
    if (!leads && now - roleNanos >= FUTILE_COUNT_EXPIRY.toNanos()) {
      futile.clear();
    }
    if (leads && now - roleNanos >= STABLE.toNanos()) {
      atHandover.clear();
      futile.keySet().retainAll(problems.keySet());
    }
    if (!leads && now - roleNanos >= holdDownNanos) {
      countFutileHandovers();
    }
    futile.forEach(
        (subject, its) -> {
          Problem problem = problems.get(subject);
          if (its.times() >= MAX_FUTILE_HANDOVERS
              && problem != null
              && problem.level() == its.level()
              && leads
              && problem.sinceNanos() - roleNanos >= 0) {
            own = own.with(subject, its.asFollower());
          }
        });
  }

  private void countFutileHandovers() {
    atHandover.forEach(
        (subject, before) -> {
          Problem now = problems.get(subject);
          FutileHandoverCount earlier = futile.remove(subject);
          if (now == null || now.level() < before.level()) {
            int times = earlier == null || earlier.level() != before.level() ? 0 : earlier.times();
            futile.put(
                subject, new FutileHandoverCount(before.level(), times + 1, own.get(subject)));
          }
        });
    atHandover.clear();
  }

  /** Returns whether this member, as the leader, would eventually hand over to the candidate. */
  public boolean wouldYieldTo(MemberReadiness candidate) {
    return isHandoverJustified(candidate, subject -> true);
  }

  /**
   * Returns whether a handover to the candidate is due, because the candidate would improve a
   * problem that has lasted for the hold-down time.
   */
  public boolean shouldHandOverNowTo(MemberReadiness candidate) {
    return isHandoverJustified(candidate, this::hasOutlastedHoldDown);
  }

  /**
   * Returns whether the candidate could serve clients that this member has been unable to serve for
   * at least the hold-down time.
   */
  public boolean couldServeMoreClients(MemberReadiness candidate) {
    return Ranking.hasFewerOutages(candidate, own)
        && isHandoverJustified(
            candidate,
            subject -> hasOutlastedHoldDown(subject) && own.get(subject).impact() == Impact.OUTAGE);
  }

  /**
   * Returns whether the candidate is strictly better than this member, and is less affected by a
   * problem that justifies a handover. Limitations that were configured on purpose count against
   * the candidate too. For example, a leader that is still restoring sessions to its proxy does not
   * hand over to a standby whose proxy is configured to receive sessions only on promotion.
   */
  private boolean isHandoverJustified(MemberReadiness candidate, Predicate<String> eligible) {
    return Ranking.isBetter(candidate, own)
        && own.problems().keySet().stream()
            .filter(subject -> doesProblemJustifyHandover(subject) && eligible.test(subject))
            .anyMatch(
                subject ->
                    Ranking.severity(candidate.get(subject)) < Ranking.severity(own.get(subject)));
  }

  private boolean doesProblemJustifyHandover(String subject) {
    Readiness its = own.get(subject);
    if (!vipFollowsLeader) {
      return its.impact() == Impact.NOT_REPLICATED;
    }
    // Do not hand over because of a backlog that can be written to Pound or the kernel within a
    // second, because the handover would take longer.
    return its.impact() != Impact.DELAY || its.estimate().compareTo(Readiness.MAX_DELAY) > 0;
  }

  private boolean hasOutlastedHoldDown(String subject) {
    Problem problem = problems.get(subject);
    return problem != null && nowNanos - problem.sinceNanos() >= holdDownNanos;
  }

  /** Records that a handover starts, and returns the minimum pause before the next handover. */
  public Duration onHandoverStarted() {
    handoverNanos = nowNanos;
    atHandover.putAll(problems);
    return pause.nextDelay();
  }
}
