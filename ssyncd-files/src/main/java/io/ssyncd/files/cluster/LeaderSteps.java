package io.ssyncd.files.cluster;

import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import io.ssyncd.node.ClusterLink;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/**
 * Decides the leader's next step in the rollout of a file set version. Decisions depend only on the
 * replicated versions and the members' reports, so a new leader can continue a rollout; only the
 * timeouts restart. Not thread-safe.
 */
final class LeaderSteps {
  private final String set;
  private final Tuning tuning;
  private final BiFunction<ClusterLink.Member, String, @Nullable MemberState> states;
  private final BiConsumer<ClusterLink.Member, Long> reload;
  private final Map<String, Long> reloadsSince = new HashMap<>();
  private @Nullable SetVersion seen;
  private long sinceNanos;
  private final Map<String, Integer> done = new HashMap<>();

  /**
   * Creates the planner for one file set.
   *
   * @param states returns the set's state on a member, or null if it is unknown
   * @param reload asks a member to reload its service with a version; may be called repeatedly
   */
  LeaderSteps(
      String set,
      Tuning tuning,
      BiFunction<ClusterLink.Member, String, @Nullable MemberState> states,
      BiConsumer<ClusterLink.Member, Long> reload) {
    this.set = set;
    this.tuning = tuning;
    this.states = states;
    this.reload = reload;
  }

  /**
   * Determines the next rollout step.
   *
   * @param present the members that the rollout waits for
   * @return the step to propose to the Raft log, or null if there is none yet
   */
  @Nullable Step next(Versions versions, List<ClusterLink.Member> present, long nanos) {
    SetVersion open = versions.open();
    if (open == null || seen == null || !open.equals(seen)) {
      seen = open;
      sinceNanos = nanos;
      done.clear();
      reloadsSince.clear();
    }
    if (open == null) {
      return null;
    }
    return open.state() == State.STAGED
        ? decide(open, versions.dryRun(), present, nanos)
        : reloadNext(open, present, nanos);
  }

  private @Nullable Step decide(
      SetVersion staged, boolean dryRun, List<ClusterLink.Member> present, long nanos) {
    int ready = 0;
    List<String> waiting = new ArrayList<>();
    for (ClusterLink.Member member : present) {
      MemberState state = states.apply(member, set);
      Progress its = state == null ? Progress.NONE : state.prepared();
      if (its.is(staged.number(), Progress.State.REFUSED)) {
        return move(staged, State.DROPPED, member.name() + ": " + its.why());
      }
      if (its.is(staged.number(), Progress.State.READY)) {
        ready++;
      } else {
        if (its.version() == staged.number() && its.done() > done.getOrDefault(member.name(), 0)) {
          done.put(member.name(), its.done());
          sinceNanos = nanos;
        }
        boolean tells = its.version() == staged.number() && !its.why().isEmpty();
        waiting.add(member.name() + (tells ? " (" + its.why() + ")" : ""));
      }
    }
    if (waiting.isEmpty() && ready > 0) {
      return move(staged, dryRun ? State.DROPPED : State.LIVE, "");
    }
    return passed(sinceNanos, nanos, tuning.prepareMost())
        ? move(
            staged,
            State.DROPPED,
            "the version was not fetched and checked within "
                + tuning.prepareMost().toSeconds()
                + " s by "
                + (waiting.isEmpty() ? "any member" : String.join(", ", waiting)))
        : null;
  }

  /**
   * Reloads the members one at a time. The VIP holder goes last, so that a version whose reload
   * fails never reaches it.
   */
  private @Nullable Step reloadNext(SetVersion live, List<ClusterLink.Member> present, long nanos) {
    List<ClusterLink.Member> turns =
        present.stream()
            .sorted(
                Comparator.comparing(ClusterLink.Member::holdsAddress)
                    .thenComparing(ClusterLink.Member::name))
            .toList();
    int done = 0;
    for (ClusterLink.Member member : turns) {
      MemberState state = states.apply(member, set);
      Progress its = state == null ? Progress.NONE : state.reloaded();
      if (its.is(live.number(), Progress.State.REFUSED)) {
        return move(live, State.BACK, member.name() + ": " + its.why());
      }
      if (state == null || state.live() != live.number()) {
        // A member that was unreachable during the check cannot veto the version, but gets time to
        // catch up.
        if (state != null && state.prepared().is(live.number(), Progress.State.REFUSED)
            || passed(sinceNanos, nanos, tuning.prepareMost())) {
          continue;
        }
        return null;
      }
      if (its.is(live.number(), Progress.State.READY)) {
        done++;
        continue;
      }
      Long since = reloadsSince.putIfAbsent(member.name(), nanos);
      if (since != null && passed(since, nanos, tuning.reloadMost())) {
        return move(
            live,
            State.BACK,
            member.name()
                + " did not reload its service within "
                + tuning.reloadMost().toSeconds()
                + " s");
      }
      reload.accept(member, live.number());
      return null;
    }
    return done > 0 ? move(live, State.PROVEN, "") : null;
  }

  private Step move(SetVersion version, State to, String why) {
    return new Step.Move(set, version.number(), to, why);
  }

  private static boolean passed(long since, long now, Duration most) {
    return now - since >= most.toNanos();
  }
}
