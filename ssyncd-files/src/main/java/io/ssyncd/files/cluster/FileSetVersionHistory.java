package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;
import io.ssyncd.log.Outcome;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The immutable version history of one file set, and the rules by which Raft log entries change it.
 *
 * <p>At most one version is being rolled out at a time. A version never returns to an earlier
 * rollout state, so a duplicate log entry has no effect.
 *
 * @param all the retained versions, oldest first
 * @param retentionLimit the retention limit; it applies separately to successfully rolled-out
 *     versions and to all other versions
 * @param newestIsDryRun whether the newest version is only checked and never installed
 * @param restoredIndex versions up to this number come from a backup. They are never {@link
 *     #current}, because a member's files may be newer. Always 0 in the replicated state itself.
 */
record FileSetVersionHistory(
    List<FileSetVersion> all, int retentionLimit, boolean newestIsDryRun, long restoredIndex) {
  static final FileSetVersionHistory NONE =
      new FileSetVersionHistory(List.of(), 1, /* newestIsDryRun= */ false);

  FileSetVersionHistory {
    all = List.copyOf(all);
  }

  FileSetVersionHistory(List<FileSetVersion> all, int retentionLimit, boolean newestIsDryRun) {
    this(all, retentionLimit, newestIsDryRun, 0);
  }

  FileSetVersionHistory withRestoredIndex(long index) {
    return new FileSetVersionHistory(all, retentionLimit, newestIsDryRun, index);
  }

  boolean isRestored(FileSetVersion version) {
    return version.number() <= restoredIndex;
  }

  /** Returns the backup's newest successfully rolled-out version, or null if there is none. */
  @Nullable FileSetVersion lastRestoredVersion() {
    return all.stream()
        .filter(each -> isRestored(each) && each.state() == RolloutState.PROVEN)
        .reduce((older, newer) -> newer)
        .orElse(null);
  }

  /** Returns the number of the newest version in any state, or 0 if there is none. */
  long newestVersionNumber() {
    return all.isEmpty() ? 0 : all.get(all.size() - 1).number();
  }

  /**
   * Returns the version that is being rolled out, which means that the members are checking,
   * installing or reloading it. Returns null if there is none.
   */
  @Nullable FileSetVersion versionBeingRolledOut() {
    FileSetVersion last = all.isEmpty() ? null : all.get(all.size() - 1);
    return last != null
            && (last.state() == RolloutState.STAGED || last.state() == RolloutState.LIVE)
        ? last
        : null;
  }

  /**
   * Returns the version that members should have installed, or null if there is none. It is the
   * newest version that was approved for installation and has not been rolled back.
   */
  @Nullable FileSetVersion current() {
    FileSetVersion current = null;
    for (FileSetVersion each : all) {
      if (each.state() == RolloutState.LIVE || each.state() == RolloutState.PROVEN) {
        current = each;
      }
    }
    return current == null || isRestored(current) ? null : current;
  }

  /** Returns the number of the {@link #current} version, or 0 if there is none. */
  long currentVersionNumber() {
    FileSetVersion current = current();
    return current == null ? 0 : current.number();
  }

  @Nullable FileSetVersion find(long number) {
    return all.stream().filter(each -> each.number() == number).findFirst().orElse(null);
  }

  /** Returns the first version with a higher number, or null if there is none. */
  @Nullable FileSetVersion firstVersionAfter(long number) {
    return all.stream().filter(each -> each.number() > number).findFirst().orElse(null);
  }

  Outcome predictOutcomeOfApplying(FileSetLogEntry entry) {
    if (entry instanceof FileSetLogEntry.StageVersion stage) {
      FileSetVersion next = firstVersionAfter(stage.precedingVersion());
      if (next != null) {
        return isSameProposal(next, stage) ? Outcome.DUPLICATE : Outcome.CONFLICT;
      }
      return versionBeingRolledOut() == null && stage.precedingVersion() == newestVersionNumber()
          ? Outcome.APPLIED
          : Outcome.CONFLICT;
    }
    FileSetLogEntry.SetRolloutState move = (FileSetLogEntry.SetRolloutState) entry;
    FileSetVersion version = find(move.version());
    if (version == null) {
      return Outcome.CONFLICT;
    }
    if (version.state() == move.to()) {
      return Outcome.DUPLICATE;
    }
    boolean allowed =
        switch (move.to()) {
          case LIVE -> version.state() == RolloutState.STAGED && !newestIsDryRun;
          case DROPPED -> version.state() == RolloutState.STAGED;
          case PROVEN, BACK -> version.state() == RolloutState.LIVE;
          case STAGED -> false;
        };
    return allowed ? Outcome.APPLIED : Outcome.CONFLICT;
  }

  private static boolean isSameProposal(
      FileSetVersion version, FileSetLogEntry.StageVersion stage) {
    return version.author().equals(stage.author())
        && version.manifest().equals(stage.manifest())
        && version.note().equals(stage.note());
  }

  /**
   * Returns the history after applying a log entry that {@link #predictOutcomeOfApplying} has
   * accepted.
   *
   * @param logIndex the entry's log index, which becomes the number of a new version
   * @param proposedAtMs the time at which the entry was proposed
   */
  FileSetVersionHistory apply(FileSetLogEntry entry, long logIndex, long proposedAtMs) {
    List<FileSetVersion> next = new ArrayList<>(all);
    if (entry instanceof FileSetLogEntry.StageVersion stage) {
      next.add(
          new FileSetVersion(
              logIndex,
              currentVersionNumber(),
              stage.manifest(),
              stage.author(),
              stage.note(),
              proposedAtMs,
              RolloutState.STAGED,
              null));
      int keeps = Math.max(1, Math.min(stage.versionsToKeep(), FileSetLogEntry.MAX_KEEP));
      return new FileSetVersionHistory(next, keeps, stage.dryRun()).trimmedToRetentionLimit();
    }
    FileSetLogEntry.SetRolloutState move = (FileSetLogEntry.SetRolloutState) entry;
    next.replaceAll(each -> each.number() == move.version() ? withNewState(each, move) : each);
    return new FileSetVersionHistory(next, retentionLimit, newestIsDryRun)
        .trimmedToRetentionLimit();
  }

  private static FileSetVersion withNewState(
      FileSetVersion version, FileSetLogEntry.SetRolloutState stateChange) {
    return new FileSetVersion(
        version.number(),
        version.base(),
        version.manifest(),
        version.author(),
        version.note(),
        version.atMs(),
        stateChange.to(),
        stateChange.reason().isEmpty() ? version.why() : stateChange.reason());
  }

  /**
   * Returns a copy of this history without the versions that exceed the retention limit, dropping
   * the oldest first. The limit applies separately to successfully rolled-out versions and to all
   * others, so that failed versions never evict a good one.
   */
  private FileSetVersionHistory trimmedToRetentionLimit() {
    List<FileSetVersion> retained = new ArrayList<>(all);
    for (boolean proven : new boolean[] {true, false}) {
      List<FileSetVersion> some =
          all.stream().filter(each -> (each.state() == RolloutState.PROVEN) == proven).toList();
      retained.removeAll(some.subList(0, Math.max(0, some.size() - retentionLimit)));
    }
    return retained.size() == all.size()
        ? this
        : new FileSetVersionHistory(retained, retentionLimit, newestIsDryRun);
  }
}
