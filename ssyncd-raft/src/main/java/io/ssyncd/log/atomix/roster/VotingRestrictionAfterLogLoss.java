package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Preserves the election restriction (Raft paper, section 5.4.1) for a voter that lost its data
 * directory or was rolled back, and so no longer knows which entries it acknowledged.
 *
 * <p>The voter stores a catch-up target in a file: the last entry of the most up-to-date log among
 * the other voters. Until its own log contains the target, the voter does not stand for election,
 * and votes only for candidates whose logs reach the target.
 *
 * <p>Runs on the Raft thread.
 */
public final class VotingRestrictionAfterLogLoss {
  public static final String FILE = "owed";
  public static final int MAX_BYTES = 2 * Long.BYTES;

  /** The target of a rolled-back member until enough peers have responded. No log reaches it. */
  public static final LastLogPosition UNKNOWN_TARGET =
      new LastLogPosition(Long.MAX_VALUE, Long.MAX_VALUE);

  private static final Logger log = LoggerFactory.getLogger(VotingRestrictionAfterLogLoss.class);

  private final ChecksummedFile file;
  private volatile @Nullable LastLogPosition catchUpTarget;

  /**
   * Loads the stored catch-up target, if any. This is the log entry that a member must reach after
   * losing its log, before it may stand for election.
   *
   * @throws IllegalArgumentException if the stored file is malformed
   */
  public VotingRestrictionAfterLogLoss(LogConfig config) {
    file = new ChecksummedFile(config.directory(), FILE, MAX_BYTES);
    byte[] stored = file.read();
    catchUpTarget = stored == null ? null : LastLogPosition.decode(stored);
  }

  /** Returns the catch-up target, which is empty if this member is not restricted. */
  public LastLogPosition catchUpTarget() {
    return Objects.requireNonNullElse(catchUpTarget, LastLogPosition.EMPTY);
  }

  /** May be called on any thread. */
  public boolean isTargetUnknown() {
    return UNKNOWN_TARGET.equals(catchUpTarget);
  }

  /** Stores the catch-up target on disk. An empty target lifts the restriction. */
  public void setCatchUpTarget(LastLogPosition target) {
    if (target.equals(LastLogPosition.EMPTY)) {
      file.delete();
      catchUpTarget = null;
    } else {
      // The restriction applies even if the write fails.
      catchUpTarget = target;
      file.write(target.encode());
    }
  }

  /**
   * Returns whether this member may stand for election. A member that lost its log must first catch
   * up to the last entry that the other voters reported. Once it has, this method lifts the
   * restriction and deletes the file that records it.
   */
  public boolean mayStandForElection(LastLogPosition ownLastEntry) {
    LastLogPosition target = catchUpTarget;
    if (target == null) {
      return true;
    }
    if (!ownLastEntry.isAtLeastAsUpToDateAs(target)) {
      return false;
    }
    log.info(
        "This member had an empty or rolled-back log and has caught up to entry {}. It can now"
            + " vote normally and stand for election again.",
        ownLastEntry.index());
    file.delete();
    catchUpTarget = null;
    return true;
  }

  /**
   * Returns whether this member may vote for the candidate. Only a member that has lost its log is
   * restricted. It may vote only if its own log or the candidate's log has reached the catch-up
   * target. That target is the last entry of the most up-to-date log that the other voters
   * reported.
   */
  public boolean mayVoteFor(LastLogPosition ownLastEntry, LastLogPosition candidateLastEntry) {
    LastLogPosition target = catchUpTarget;
    return target == null
        || mayStandForElection(ownLastEntry)
        || candidateLastEntry.isAtLeastAsUpToDateAs(target);
  }
}
