package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSetVersion.RolloutState;

/**
 * Tracks which version of a file set the service on this member has loaded, and which version it
 * may load next. Runs on the file set's thread, unless a method says otherwise.
 */
final class LoadedFileSetVersionTracker {
  private final FileSetStateFile stateFile;
  private MemberRolloutProgress progress;

  /**
   * During a rollout, the leader lets the members reload their services one at a time. This is the
   * number of the version for which this member last received that permission.
   */
  private volatile long permittedVersion;

  LoadedFileSetVersionTracker(FileSetStateFile stateFile) {
    this.stateFile = stateFile;
    this.progress = MemberRolloutProgress.ofCompletedStep(stateFile.lastReloadedVersion());
  }

  /**
   * Returns how far this member has got with reloading its service for the newest file set version
   * that required a reload.
   */
  MemberRolloutProgress progress() {
    return progress;
  }

  /**
   * Sets the reload progress that this member reports to the leader. If the progress reports a
   * failure, the leader rolls the file set version back.
   */
  void setProgress(MemberRolloutProgress newProgress) {
    progress = newProgress;
  }

  /**
   * Resets the reload progress that this member reports to the leader. The progress then names the
   * last version that the service reloaded successfully, as recorded on disk.
   */
  void resetReloadProgress() {
    progress = MemberRolloutProgress.ofCompletedStep(stateFile.lastReloadedVersion());
  }

  /**
   * Allows the service to be reloaded with a version that is still being rolled out. Any thread may
   * call this method.
   *
   * @return false if the permission had already been granted for this version
   */
  boolean grantReloadPermission(long version) {
    boolean changed = permittedVersion != version;
    permittedVersion = version;
    return changed;
  }

  /**
   * Returns whether the service must load the version now. During a rollout, a member waits for the
   * leader's permission, so that members reload one at a time. A version whose rollout has already
   * succeeded is reloaded at once.
   */
  boolean isReloadDue(FileSetVersion current) {
    return stateFile.lastReloadedVersion() != current.number()
        && (current.state() == RolloutState.PROVEN || permittedVersion == current.number());
  }
}
