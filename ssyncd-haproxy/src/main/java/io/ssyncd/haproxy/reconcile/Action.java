package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import org.jspecify.annotations.Nullable;

/**
 * What must happen to one key.
 *
 * @param wanted the version that HAProxy and the cluster should have, or null if there is none
 * @param priority says whether and how soon the cluster must learn of {@code wanted}
 * @param assertive whether the server of {@code wanted} replaces that of any earlier use
 */
public record Action(
    Effect effect, @Nullable StickEntry wanted, Priority priority, boolean assertive) {

  public enum Effect {
    /** HAProxy needs no change. */
    KEEP,
    /** HAProxy needs the wanted version. */
    WRITE,
    /** HAProxy must delete its entry. */
    ERASE,
    /** Nothing can be decided yet, so the entry stays unreported. */
    WAIT,
    /** HAProxy has evicted the entry, and the cluster must do the same. */
    EVICT_RECORD,
    /** The cluster must delete its record. */
    DELETE_RECORD,
    /** The entry stays absent while the other balancers are asked whether they have lost it too. */
    CONFIRM_LOSS,
    /** The other balancers are asked, but HAProxy needs the wanted version meanwhile. */
    CONFIRM_LOSS_AND_WRITE
  }

  /** The kinds of change, in ascending order of urgency. */
  public enum Priority {
    NONE,
    /** Only the last use has advanced. The other balancers learn it, but it is not committed. */
    USE,
    /** Committed once per {@code haproxy.interval}. */
    COUNTERS,
    /** A use that is too long after its record to stay uncommitted. */
    REFRESH,
    /** A new entry or server. */
    ASSIGNMENT,
    /** A change that can be a ban or an unban. */
    DECISION;

    public boolean isAtLeast(Priority other) {
      return compareTo(other) >= 0;
    }
  }

  public static Action of(Effect effect, @Nullable StickEntry wanted) {
    return new Action(effect, wanted, Priority.NONE, false);
  }
}
