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
 * Decides when a leader that is not ready hands leadership to a better member. One thread uses it,
 * and all times are those of {@link System#nanoTime}.
 *
 * <p>Leadership settles for two reasons. While readiness does not depend on the role, each handover
 * goes to a strictly better member ({@link Ranking#isBetter}). A problem that leadership itself
 * causes would follow the leader around the cluster instead. So after a problem has ended with the
 * leadership {@value #MAX_FUTILE_HANDOVERS} times in a row, the member judges that subject as it
 * was while it followed.
 */
public final class HandoverPolicy {

  static final int MAX_FUTILE_HANDOVERS = 3;

  /**
   * The longest pause between two handovers, and the time after which a member counts as stable.
   */
  static final Duration STABLE = Duration.ofMinutes(1);

  /** After following for this long, a member forgets its futile handovers. */
  private static final Duration FORGET = Duration.ofMinutes(10);

  private final long holdDownNanos;
  private final boolean clientsFollow;
  private final Backoff pause;

  /** The current problems of this member, by subject. */
  private final Map<String, Problem> problems = new HashMap<>();

  /** The subjects whose problems ended or shrank when this member last stepped down. */
  private final Map<String, Futile> futile = new HashMap<>();

  /** The problems at the last handover, until it is known whether they ended with it. */
  private final Map<String, Problem> atHandover = new HashMap<>();

  /** This member's readiness, without the problems that leadership causes. */
  private MemberReadiness own = MemberReadiness.of(Map.of());

  private boolean leads;
  private long roleNanos;
  private long handoverNanos;
  private long nowNanos;

  private record Problem(int level, long sinceNanos) {}

  /** How often in a row a problem of this level became {@code asFollower} after a handover. */
  private record Futile(int level, int times, Readiness asFollower) {}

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
                new Problem(Ranking.level(its), now),
                (before, next) -> before.level() == next.level() ? before : next));
    if (now - handoverNanos >= 2 * STABLE.toNanos()) {
      pause.reset();
    }
    if (!leads && now - roleNanos >= FORGET.toNanos()) {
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
          Futile earlier = futile.remove(subject);
          if (now == null || now.level() < before.level()) {
            int times = earlier == null || earlier.level() != before.level() ? 0 : earlier.times();
            futile.put(subject, new Futile(before.level(), times + 1, own.get(subject)));
          }
        });
    atHandover.clear();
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
        && own.problems().keySet().stream()
            .filter(subject -> justifiesHandover(subject) && eligible.test(subject))
            .anyMatch(
                subject -> Ranking.level(candidate.get(subject)) < Ranking.level(own.get(subject)));
  }

  private boolean justifiesHandover(String subject) {
    Readiness its = own.get(subject);
    if (!clientsFollow) {
      return its.impact() == Impact.NOT_REPLICATED;
    }
    // A backlog of less than a second is written before a handover would finish.
    return its.impact() != Impact.DELAY || its.estimate().compareTo(Readiness.MAX_DELAY) > 0;
  }

  private boolean isSettled(String subject) {
    Problem problem = problems.get(subject);
    return problem != null && nowNanos - problem.sinceNanos() >= holdDownNanos;
  }

  /** Records that a handover starts, and returns the pause before the next one. */
  public Duration handoverStarted() {
    handoverNanos = nowNanos;
    atHandover.putAll(problems);
    return pause.next();
  }
}
