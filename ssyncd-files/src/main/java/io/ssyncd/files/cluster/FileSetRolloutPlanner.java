package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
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
final class FileSetRolloutPlanner {
  private final String set;
  private final FileSetTimings timings;
  private final BiFunction<ClusterLink.Member, String, @Nullable FileSetMemberState> states;
  private final BiConsumer<ClusterLink.Member, Long> reload;
  private final Map<String, Long> reloadsSince = new HashMap<>();
  private @Nullable FileSetVersion seen;
  private long sinceNanos;
  private final Map<String, Integer> done = new HashMap<>();

  /**
   * @param states returns the set's state on a member, or null if it is unknown
   * @param reload requests that a member reload its service with a version; may be called
   *     repeatedly
   */
  FileSetRolloutPlanner(
      String set,
      FileSetTimings timings,
      BiFunction<ClusterLink.Member, String, @Nullable FileSetMemberState> states,
      BiConsumer<ClusterLink.Member, Long> reload) {
    this.set = set;
    this.timings = timings;
    this.states = states;
    this.reload = reload;
  }

  /**
   * Determines the next rollout step.
   *
   * @param awaitedMembers the members that the rollout waits for
   * @return the step to propose to the Raft log, or null if there is none yet
   */
  @Nullable FileSetLogEntry decideNextRolloutStep(
      FileSetVersionHistory versions, List<ClusterLink.Member> awaitedMembers, long nowNanos) {
    FileSetVersion open = versions.versionBeingRolledOut();
    if (open == null || !open.equals(seen)) {
      seen = open;
      sinceNanos = nowNanos;
      done.clear();
      reloadsSince.clear();
    }
    if (open == null) {
      return null;
    }
    if (versions.isRestored(open)) {
      return createStateChangeEntry(
          open,
          open.state() == RolloutState.STAGED ? RolloutState.DROPPED : RolloutState.BACK,
          "the cluster was restored from a backup that was saved during this rollout");
    }
    return open.state() == RolloutState.STAGED
        ? decideNextStepForStagedVersion(open, versions.newestIsDryRun(), awaitedMembers, nowNanos)
        : advanceRollingReload(open, awaitedMembers, nowNanos);
  }

  private @Nullable FileSetLogEntry decideNextStepForStagedVersion(
      FileSetVersion staged,
      boolean dryRun,
      List<ClusterLink.Member> awaitedMembers,
      long nowNanos) {
    int ready = 0;
    List<String> waiting = new ArrayList<>();
    for (ClusterLink.Member member : awaitedMembers) {
      FileSetMemberState state = states.apply(member, set);
      MemberRolloutProgress progress =
          state == null ? MemberRolloutProgress.NONE : state.preparationProgress();
      if (progress.isRefused(staged.number())) {
        return createStateChangeEntry(
            staged, RolloutState.DROPPED, member.name() + ": " + progress.reason());
      }
      if (progress.isReady(staged.number())) {
        ready++;
      } else {
        if (progress.version() == staged.number()
            && progress.completedWorkUnits() > done.getOrDefault(member.name(), 0)) {
          done.put(member.name(), progress.completedWorkUnits());
          sinceNanos = nowNanos;
        }
        boolean hasDetail = progress.version() == staged.number() && !progress.reason().isEmpty();
        waiting.add(member.name() + (hasDetail ? " (" + progress.reason() + ")" : ""));
      }
    }
    if (waiting.isEmpty() && ready > 0) {
      return createStateChangeEntry(staged, dryRun ? RolloutState.DROPPED : RolloutState.LIVE, "");
    }
    return hasElapsed(sinceNanos, nowNanos, timings.prepareTimeout())
        ? createStateChangeEntry(
            staged,
            RolloutState.DROPPED,
            "the version was not fetched and checked within "
                + timings.prepareTimeout().toSeconds()
                + " s by "
                + (waiting.isEmpty() ? "any member" : String.join(", ", waiting)))
        : null;
  }

  /**
   * Makes the members reload their services one at a time. The VIP holder goes last, so that its
   * service never loads a version that failed on another member.
   */
  private @Nullable FileSetLogEntry advanceRollingReload(
      FileSetVersion version, List<ClusterLink.Member> awaitedMembers, long nowNanos) {
    List<ClusterLink.Member> reloadOrder =
        awaitedMembers.stream()
            .sorted(
                Comparator.comparing(ClusterLink.Member::holdsAddress)
                    .thenComparing(ClusterLink.Member::name))
            .toList();
    int done = 0;
    for (ClusterLink.Member member : reloadOrder) {
      FileSetMemberState state = states.apply(member, set);
      MemberRolloutProgress progress =
          state == null ? MemberRolloutProgress.NONE : state.reloadProgress();
      if (progress.isRefused(version.number())) {
        return createStateChangeEntry(
            version, RolloutState.BACK, member.name() + ": " + progress.reason());
      }
      if (state == null || state.liveVersion() != version.number()) {
        // The next member to reload has not installed the new version yet. Wait until it does. If
        // it refuses the version or times out, skip it. The rollout continues, because other
        // members have already begun to install the version.
        if (state != null && state.preparationProgress().isRefused(version.number())
            || hasElapsed(sinceNanos, nowNanos, timings.prepareTimeout())) {
          continue;
        }
        return null;
      }
      if (progress.isReady(version.number())) {
        done++;
        continue;
      }
      Long since = reloadsSince.putIfAbsent(member.name(), nowNanos);
      if (since != null && hasElapsed(since, nowNanos, timings.reloadTimeout())) {
        return createStateChangeEntry(
            version,
            RolloutState.BACK,
            member.name()
                + " did not reload its service within "
                + timings.reloadTimeout().toSeconds()
                + " s");
      }
      reload.accept(member, version.number());
      return null;
    }
    return done > 0 ? createStateChangeEntry(version, RolloutState.PROVEN, "") : null;
  }

  private FileSetLogEntry createStateChangeEntry(
      FileSetVersion version, RolloutState newState, String reason) {
    return new FileSetLogEntry.SetRolloutState(set, version.number(), newState, reason);
  }

  private static boolean hasElapsed(long since, long now, Duration timeout) {
    return now - since >= timeout.toNanos();
  }
}
