package io.ssyncd.haproxy.override;

import io.ssyncd.session.Scope;
import java.util.List;

/**
 * What one HAProxy process has made of an override. {@link Loaded} describes most fields.
 *
 * @param key the override's key, except that a DNS slot has its name instead of its address
 * @param changeId see {@link OverrideRecord#changeId}; {@link #WITHDRAWN} if the record is gone
 * @param written whether HAProxy has received the values
 * @param values the override's values, or the base if it is not in force
 */
record Applied(
    Scope scope,
    String key,
    long changeId,
    Status status,
    boolean written,
    long baseHash,
    String target,
    String subject,
    String guard,
    List<String> base,
    List<String> values) {
  static final long WITHDRAWN = 0;

  /** The names are stored, and the start script knows the first. */
  enum Status {
    IN_FORCE,
    /** In force, but the file on disk has the same values, so it takes over at the next reload. */
    IN_FILE,
    /** The files have the same values, or others than the override replaces. This is final. */
    ENDED,
    /** The process has no such server or file. A later one may. */
    LACKING
  }

  static Applied of(
      String key, OverrideRecord record, Status status, Loaded loaded, List<String> values) {
    return new Applied(
        record.scope(),
        key,
        record.changeId(),
        status,
        /* written= */ false,
        loaded.baseHash(),
        loaded.target(),
        loaded.subject(),
        loaded.guard(),
        loaded.base(),
        values);
  }

  boolean isInForce() {
    return status == Status.IN_FORCE || status == Status.IN_FILE;
  }

  /** Returns whether this entry overrides the same files as those that are loaded now. */
  boolean isInForceOver(Loaded loaded) {
    return isInForce() && baseHash == loaded.baseHash() && target.equals(loaded.target());
  }

  /** Returns whether HAProxy may have other values than the base. */
  boolean hasChangedHaproxy() {
    return isInForce() || !written;
  }

  Applied with(Status newStatus, boolean isWritten) {
    return new Applied(
        scope, key, changeId, newStatus, isWritten, baseHash, target, subject, guard, base, values);
  }

  /** Returns the entry that restores the base. */
  Applied withdrawn() {
    return new Applied(
        scope, key, WITHDRAWN, Status.ENDED, false, baseHash, target, subject, guard, base, base);
  }

  /** Omits the key and the values, because they may be secrets. */
  @Override
  public String toString() {
    return "an override in " + scope;
  }
}
