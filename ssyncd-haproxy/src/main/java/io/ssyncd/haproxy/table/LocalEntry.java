package io.ssyncd.haproxy.table;

import io.ssyncd.haproxy.peers.StickEntry;

/** An entry in the local HAProxy. */
public record LocalEntry(StickEntry entry, Origin origin) {
  /** The assumed error of a last use that was calculated from a full read. */
  public static final long TIME_TOLERANCE_MS = 1000;

  /** A smaller difference in the last use can result from clock conversion, and is not written. */
  public static final long CLOCK_JITTER_MS = 100;

  /** Where the entry's current data comes from. All but the last two origins are reconciled. */
  public enum Origin {
    /** HAProxy reported a use, so the time is exact. */
    LIVE,
    /** A full read found it. Its time is slightly too late, or unknown without {@code expire}. */
    READ,
    /** ssyncd sent it, and no full read has shown it yet. */
    SENT,
    /** It equals a version that the cluster had, and a full read has shown it. */
    VERIFIED,
    /** It may have changes that were not proposed, so it is not its own base. */
    UNREPORTED,
    /**
     * A reload transferred it, and its server may be wrong. HAProxy's dictionary defect affects its
     * own transfer too; see {@code ServerDictionary}. After a late transfer, its other data may be
     * outdated as well.
     */
    SUSPECT
  }

  /** Returns whether the other entry has other data or a later use, or this one is suspect. */
  public boolean lacksAnythingOf(StickEntry other) {
    return origin == Origin.SUSPECT
        || !entry.hasSameDataAs(other)
        || (hasTime() && other.usedMs() > entry.usedMs() + CLOCK_JITTER_MS);
  }

  /** Returns whether the entry may be all that remains of a deletion in a table without expiry. */
  public boolean mayBeRemnant() {
    return entry.layout().expireMs() == 0 && entry.isBlank();
  }

  /** Returns whether the entry's current data results from a client's request. */
  public boolean isLive() {
    return origin == Origin.LIVE;
  }

  /** Returns whether the cluster has had this version of the entry. */
  public boolean isCopy() {
    return origin == Origin.SENT || origin == Origin.VERIFIED;
  }

  public boolean hasTrustedServer() {
    return origin != Origin.SUSPECT && !entry.hasUnknownServer();
  }

  public boolean isUnreported() {
    return origin == Origin.UNREPORTED;
  }

  public boolean hasTime() {
    return entry.usedMs() != StickEntry.UNKNOWN_TIME;
  }
}
