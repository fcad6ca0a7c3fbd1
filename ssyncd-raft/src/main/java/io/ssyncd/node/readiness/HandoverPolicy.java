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
 * <p>Two rules prevent endless handovers:
 *
 * <ul>
 *   <li>Each handover goes to a strictly better member; see {@link
 *       MemberReadinessRanking#isBetter}.
 *   <li>This member ignores a problem that has disappeared after each of {@value
 *       #MAX_FUTILE_HANDOVERS} consecutive handovers. Being the leader probably causes that
 *       problem, so any successor would have it too. For the affected resource, such as a farm, the
 *       policy instead uses the readiness that this member had as a follower.
 * </ul>
 */
public final class HandoverPolicy {

  static final int MAX_FUTILE_HANDOVERS = 3;

  /**
   * The longest pause between two leadership handovers. The pause doubles after each handover, up
   * to this value.
   *
   * <p>Also the time for which a member must lead before it concludes that being the leader does
   * not cause an earlier problem. If the problem is absent by then, it is removed from {@link
   * #futile}.
   */
  static final Duration STABLE = Duration.ofMinutes(1);

  /**
   * How long a follower remembers the problems that being the leader seemed to cause; see {@link
   * #futile}.
   */
  private static final Duration FUTILE_COUNT_EXPIRY = Duration.ofMinutes(10);

  private final long holdDownNanos;
  private final boolean vipFollowsLeader;
  private final Backoff pause;

  /** This member's current readiness problems, by affected resource, such as a farm. */
  private final Map<String, ReadinessProblem> problems = new HashMap<>();

  /**
   * The problems that being the leader seems to cause, keyed by the affected resource, such as a
   * farm. A problem is listed if it became less severe when this member stepped down. Handing
   * leadership over is futile for such a problem, because the next leader would probably get it
   * too.
   */
  private final Map<String, ProblemCausedByLeadership> futile = new HashMap<>();

  /**
   * The readiness problems that this member had when it last handed leadership over. They are kept
   * to check afterwards whether stepping down resolved them.
   */
  private final Map<String, ReadinessProblem> atHandover = new HashMap<>();

  /**
   * This member's readiness, as it is compared with a possible successor's. It omits the problems
   * that have repeatedly appeared only while this member was the leader, because a successor would
   * probably get them too.
   */
  private MemberReadiness own = MemberReadiness.of(Map.of());

  private boolean leads;
  private long roleNanos;
  private long handoverNanos;
  private long nowNanos;

  private record ReadinessProblem(int severityLevel, long sinceNanos) {}

  /**
   * A problem that being the leader seems to cause, because it became less severe when this member
   * handed leadership over.
   *
   * @param severityAsLeader the problem's severity while this member was the leader
   * @param handoverCount the number of consecutive handovers after which the problem became less
   *     severe
   * @param readinessAsFollower the affected resource's readiness after the handover
   */
  private record ProblemCausedByLeadership(
      int severityAsLeader, int handoverCount, Readiness readinessAsFollower) {}

  /**
   * Creates a policy that starts with no recorded problems.
   *
   * @param holdDown how long a problem must last before a handover. During this delay, the other
   *     members can report the same problem, and a proxy's worker process can restart.
   * @param firstPause the minimum time between the first handover and the second. The pause doubles
   *     after each handover, up to one minute ({@link #STABLE}).
   * @param vipFollowsLeader whether the VIP follows the leader. If false, a handover does not move
   *     clients to another host, so the leader hands over only if its proxy sends no session
   *     events.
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
  public void recordOwnReadinessAndRole(MemberReadiness readiness, boolean isLeader, long now) {
    own = readiness.without(MemberReadiness.CLUSTER);
    nowNanos = now;
    if (isLeader != leads) {
      leads = isLeader;
      roleNanos = now;
    }
    Map<String, Readiness> current = own.resourcesWithProblems();
    problems.keySet().retainAll(current.keySet());
    current.forEach(
        (subject, its) ->
            problems.merge(
                subject,
                new ReadinessProblem(MemberReadinessRanking.severity(its), now),
                (before, next) -> before.severityLevel() == next.severityLevel() ? before : next));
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
      detectProblemsResolvedByHandover();
    }
    futile.forEach(
        (subject, its) -> {
          ReadinessProblem problem = problems.get(subject);
          if (its.handoverCount() >= MAX_FUTILE_HANDOVERS
              && problem != null
              && problem.severityLevel() == its.severityAsLeader()
              && leads
              && problem.sinceNanos() - roleNanos >= 0) {
            own = own.with(subject, its.readinessAsFollower());
          }
        });
  }

  private void detectProblemsResolvedByHandover() {
    atHandover.forEach(
        (subject, before) -> {
          ReadinessProblem now = problems.get(subject);
          ProblemCausedByLeadership earlier = futile.remove(subject);
          if (now == null || now.severityLevel() < before.severityLevel()) {
            int times =
                earlier == null || earlier.severityAsLeader() != before.severityLevel()
                    ? 0
                    : earlier.handoverCount();
            futile.put(
                subject,
                new ProblemCausedByLeadership(
                    before.severityLevel(), times + 1, own.readinessFor(subject)));
          }
        });
    atHandover.clear();
  }

  /**
   * Returns whether this leader's current problems justify a handover to the candidate. Unlike
   * {@link #shouldHandOverNowTo}, this method ignores how long the problems have lasted.
   */
  public boolean wouldHandOverIfProblemsPersist(MemberReadiness candidate) {
    return isHandoverJustified(candidate, subject -> true);
  }

  /**
   * Returns whether to hand leadership to the candidate now. The candidate must be better prepared
   * overall, and must improve a problem that this leader has had for at least {@link
   * #holdDownNanos}.
   */
  public boolean shouldHandOverNowTo(MemberReadiness candidate) {
    return isHandoverJustified(candidate, this::isProblemPersistent);
  }

  /**
   * Returns whether handing leadership to the candidate would end an outage that this member has
   * had for at least {@link #holdDownNanos}.
   */
  public boolean wouldHandoverEndPersistentOutage(MemberReadiness candidate) {
    return MemberReadinessRanking.hasFewerOutages(candidate, own)
        && isHandoverJustified(
            candidate,
            subject ->
                isProblemPersistent(subject)
                    && own.readinessFor(subject).impact() == Impact.OUTAGE);
  }

  /**
   * Returns whether the candidate is better prepared than this member overall, and would improve at
   * least one problem that justifies a handover.
   *
   * <p>A readiness problem counts against the candidate even if an operator configured it on
   * purpose. For example, a standby may be configured to write sessions to Pound only after it
   * becomes leader. That standby would still have to write its sessions, so it is no better than a
   * leader that is writing them now.
   *
   * @param problemFilter selects the resources, such as farms, whose problems are considered
   */
  private boolean isHandoverJustified(MemberReadiness candidate, Predicate<String> problemFilter) {
    return MemberReadinessRanking.isBetter(candidate, own)
        && own.resourcesWithProblems().keySet().stream()
            .filter(
                subject -> isImpactSevereEnoughForHandover(subject) && problemFilter.test(subject))
            .anyMatch(
                subject ->
                    MemberReadinessRanking.severity(candidate.readinessFor(subject))
                        < MemberReadinessRanking.severity(own.readinessFor(subject)));
  }

  private boolean isImpactSevereEnoughForHandover(String resource) {
    Readiness its = own.readinessFor(resource);
    if (!vipFollowsLeader) {
      return its.impact() == Impact.NOT_REPLICATED;
    }
    // Do not hand over if this member only needs up to a second to write its remaining records to
    // Pound or the kernel, because a handover would take longer.
    return its.impact() != Impact.DELAY || its.estimate().compareTo(Readiness.MAX_DELAY) > 0;
  }

  private boolean isProblemPersistent(String resource) {
    ReadinessProblem problem = problems.get(resource);
    return problem != null && nowNanos - problem.sinceNanos() >= holdDownNanos;
  }

  /** Records that a handover starts, and returns the minimum pause before the next handover. */
  public Duration startHandoverBackoff() {
    handoverNanos = nowNanos;
    atHandover.putAll(problems);
    return pause.nextDelay();
  }
}
