package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Readiness;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Reports for each file set whether this member has the current version installed. The reasons
 * contain neither file names nor program output, because they appear on the status page.
 * Thread-safe.
 */
final class FileSetReadiness {
  /**
   * A period in which this member's files differ from the cluster's current version.
   *
   * @param version the version that was installed on this member when the period began
   * @param isDifferenceIntended whether the files are expected to differ, for example because some
   *     local files are not replicated
   * @param sinceNanos when the period began
   */
  private record OutOfSyncPeriod(long version, boolean isDifferenceIntended, long sinceNanos) {}

  private final LocalFileSets sets;
  private final Map<String, OutOfSyncPeriod> lags = new HashMap<>();

  FileSetReadiness(LocalFileSets sets) {
    this.sets = sets;
  }

  /**
   * Returns the readiness of each file set. A difference from the cluster is reported only after
   * {@link Readiness#MAX_DELAY}, because every edit causes a brief difference.
   */
  synchronized Map<String, Readiness> readinessByFileSet(long nowNanos) {
    Map<String, Readiness> subjects = new TreeMap<>();
    for (FileSetWorker worker : sets.workersByName().values()) {
      FileSetVersion current = sets.sharedDependencies().table().historyOf(worker.name()).current();
      if (current == null) {
        continue;
      }
      FileSetMemberState state = worker.stateReportedToPeers();
      Readiness found = determineReadiness(worker, state, current.number());
      OutOfSyncPeriod lag = lags.get(worker.name());
      if (found.equals(Readiness.READY)) {
        lags.remove(worker.name());
      } else if (lag == null
          || lag.version() != state.liveVersion()
          || lag.isDifferenceIntended() != found.deliberate()) {
        lags.put(
            worker.name(), new OutOfSyncPeriod(state.liveVersion(), found.deliberate(), nowNanos));
        found = Readiness.READY;
      } else if (nowNanos - lag.sinceNanos() <= Readiness.MAX_DELAY.toNanos()) {
        found = Readiness.READY;
      }
      subjects.put("files " + worker.name(), found);
    }
    for (String name : fileSetsMissingFromLocalConfig()) {
      subjects.put(
          "files " + name,
          Readiness.notReady("the file set is missing from files.sets on this member"));
    }
    return subjects;
  }

  /**
   * Returns the file sets that another member configures for all balancers, but that this member's
   * configuration lacks.
   */
  private Set<String> fileSetsMissingFromLocalConfig() {
    List<ClusterLink.Member> balancers = sets.peerStates().membersAssignedToFileSet(null);
    if (balancers.stream().noneMatch(ClusterLink.Member::self)) {
      return Set.of();
    }
    return balancers.stream()
        .filter(member -> !member.self() && member.reachable())
        .flatMap(member -> sets.peerStates().statesOf(member).entrySet().stream())
        .filter(set -> sets.findWorker(set.getKey()) == null && set.getValue().liveVersion() != 0)
        .filter(set -> set.getValue().settingsDigest().isFileSetAssignedToAllBalancers())
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  static Readiness determineReadiness(
      FileSetWorker worker, FileSetMemberState state, long currentVersion) {
    // A stray file that exceeds a limit hurts no client until it blocks a version.
    boolean onlyUnpublished = worker.isOverLimit() && state.liveVersion() == currentVersion;
    if (!worker.scanError().isEmpty() && !onlyUnpublished) {
      return Readiness.notReady(
          worker.isDirectoryMissing()
              ? "the file set's directory is missing"
              : "the files cannot be read, or exceed a file set limit");
    }
    if (worker.localDirectory().pathsWithheldFromPublishing().stream()
        .anyMatch(each -> each.cause() == UnpublishableReason.UNREADABLE)) {
      return Readiness.notReady("some files cannot be read");
    }
    if (state.liveVersion() != currentVersion) {
      return !state.isBlockedFromApplyingVersions()
          ? Readiness.catchingUp(
              "version " + currentVersion + " is being applied", 0, Duration.ZERO)
          : Readiness.notReady(
              "version " + currentVersion + " cannot be applied; see ssyncdctl files status");
    }
    if (state.reloadProgress().isRefused(currentVersion)) {
      return Readiness.notReady("the service failed to reload version " + currentVersion);
    }
    if (worker.localEditPublisher().publishRefusalReason()
        == FileSetRefusedException.RefusalReason.SHRUNK) {
      return Readiness.notReady("more than half of the files were deleted on this member");
    }
    return !onlyUnpublished && (state.matchesVersion() || state.digest() == null)
        ? Readiness.READY
        : Readiness.notReady(
                "some local files are not replicated; session replication is not affected")
            .markedAsIntentional();
  }
}
