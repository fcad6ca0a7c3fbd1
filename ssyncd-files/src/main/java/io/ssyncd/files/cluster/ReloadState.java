package io.ssyncd.files.cluster;

import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;

/**
 * Tracks which version of a file set the service on this member has loaded, and which version it
 * may load next. Runs on the file set's thread, unless a method says otherwise.
 */
final class ReloadState {
  private final SetMemory memory;
  private Progress progress;

  /** The unproven version that the leader has allowed this member to reload. */
  private volatile long permittedVersion;

  ReloadState(SetMemory memory) {
    this.memory = memory;
    this.progress = Progress.ready(memory.reloaded());
  }

  /** Returns the progress of the newest version that the service had to load. */
  Progress progress() {
    return progress;
  }

  /** Sets the progress that is reported to the leader. A refusal makes the leader roll back. */
  void report(Progress next) {
    progress = next;
  }

  /** Reports the last version that the service is recorded to have loaded. */
  void reset() {
    progress = Progress.ready(memory.reloaded());
  }

  /**
   * Allows the reload of a version that is live but not proven. Any thread may call it.
   *
   * @return whether the permitted version has changed
   */
  boolean permit(long version) {
    boolean changed = permittedVersion != version;
    permittedVersion = version;
    return changed;
  }

  /**
   * Returns whether the service must load the version now. Members reload an unproven version one
   * at a time. A member that receives a proven version reloads it at once.
   */
  boolean isDue(SetVersion current) {
    return memory.reloaded() != current.number()
        && (current.state() == State.PROVEN || permittedVersion == current.number());
  }
}
