package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import org.jspecify.annotations.Nullable;

/**
 * The version of an entry from which HAProxy's current one descends.
 *
 * @param entry has the layout of the local table; null unless the lineage says that there was one
 * @param replicated whether the cluster has had this version
 */
public record Base(Lineage lineage, @Nullable StickEntry entry, boolean replicated) {
  public static final Base ABSENT = new Base(Lineage.CREATED, null, false);
  public static final Base UNKNOWN = new Base(Lineage.UNKNOWN, null, false);

  public enum Lineage {
    /** HAProxy has kept the entry, so every difference is a change. */
    KEPT,
    /**
     * HAProxy may have dropped and created the entry again, so its zeros and its server mean
     * nothing.
     */
    MAYBE_RECREATED,
    /**
     * HAProxy has created the entry again after {@code clear table}, so all its data is a change.
     */
    CLEARED,
    /** HAProxy has created the entry. */
    CREATED,
    /** No difference is known to be a change. */
    UNKNOWN
  }

  public static Base kept(StickEntry entry, boolean replicated) {
    return new Base(Lineage.KEPT, entry, replicated);
  }

  public Base maybeRecreated() {
    return entry == null ? this : new Base(Lineage.MAYBE_RECREATED, entry, replicated);
  }
}
