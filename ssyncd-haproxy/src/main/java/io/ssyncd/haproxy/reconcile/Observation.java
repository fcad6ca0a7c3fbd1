package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import org.jspecify.annotations.Nullable;

/** What is known about one key in the local HAProxy. */
public sealed interface Observation {
  /** HAProxy's entry equals its base. */
  record Unchanged(LocalEntry local) implements Observation {}

  /**
   * HAProxy's entry may differ from its base.
   *
   * @param version the cluster time of the change, or {@link #UNDATED}
   * @param live whether HAProxy has just reported a use
   */
  record Changed(StickEntry local, Base base, long version, boolean live) implements Observation {
    /** The change happened while no daemon ran. It yields to every decision since its base. */
    public static final long UNDATED = -1;
  }

  /** An old process has overwritten the entry with its transfer, so its data is no change. */
  record Overwritten(StickEntry local) implements Observation {}

  /**
   * HAProxy lacks the entry, and that is no news.
   *
   * @param loss the {@code clear table} that removed it, if that still awaits a decision
   */
  record Missing(ClearedEntries.@Nullable Loss loss) implements Observation {}

  /**
   * A check has found that HAProxy no longer has the entry.
   *
   * @param whileLeading whether this member was the leader when HAProxy last had it, and still is
   */
  record Lost(LocalEntry local, Cause cause, boolean whileLeading) implements Observation {}

  /** What can explain a loss. */
  enum Cause {
    /** Nothing but {@code clear table}. */
    CLEARED,
    /** That, or a reload's transfer that skipped an entry in use. */
    CLEARED_OR_SKIPPED,
    /** A full table has certainly made room. */
    EVICTED,
    /** Either {@code clear table} or an eviction. */
    CLEARED_OR_EVICTED,
    /** The entry may never have reached this process, or does not fit into its table. */
    NOT_STORED
  }
}
