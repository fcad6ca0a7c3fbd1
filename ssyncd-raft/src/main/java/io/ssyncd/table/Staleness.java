package io.ssyncd.table;

import io.ssyncd.session.SessionKey;
import java.time.Duration;

/**
 * Says whether a record in the local proxy or kernel is new, a leftover of a record that the
 * cluster deleted, or was created by a proxy that had not been restored yet. {@link #judge} decides
 * this for all record kinds. HAProxy's endpoint uses only {@link #PROVISIONAL}, because it compares
 * each entry with its base.
 *
 * <p>The first rule that matches the local record applies:
 *
 * <ul>
 *   <li>It has a key that the cluster deleted after the last local use, and now holds again: {@code
 *       REPLACED}. The record kind decides which version wins.
 *   <li>It has a key that the cluster holds, and was last used soon after the proxy's start and
 *       before its restore: {@code PROVISIONAL}. The replicated backend wins.
 *   <li>It has any other key that the cluster holds: {@code REPLICATED}. The record kind decides
 *       which version wins.
 *   <li>It was written by ssyncd, and not used since: {@code DELETED}. It is not replicated, and is
 *       removed where possible.
 *   <li>It was last used before the deletion of its key: {@code DELETED}. It is not replicated, and
 *       is removed where possible.
 *   <li>It was used at an unknown time, and the member remembers any deletion of its key: {@code
 *       DELETED}. It is not replicated, and is removed where possible.
 *   <li>It was last used before the last {@code clear} of its table, or before a {@code purge} that
 *       could not delete from the proxy: {@code MAYBE_PURGED}. It is replicated only after its
 *       client's next request. An idle standby removes it from its kernel.
 *   <li>It is any other record, including one that was used at an unknown time: {@code NEW}. It is
 *       replicated.
 * </ul>
 *
 * <p>Each member remembers the last 65,536 deleted keys, in memory only. After a restart, it knows
 * only the deletions that are still in its log. {@code StalenessTest} lists the verdict for each
 * history.
 *
 * <p>No proxy reports when it created a record, so {@link #PROVISIONAL} goes by the last use. If
 * the daemon starts within {@link #START_WINDOW} of the proxy and the restore ends within twice
 * that time, it covers every record that was last used before the restore. Otherwise it covers only
 * records that have been idle since the window. A restarted daemon knows of an earlier restore only
 * for HAProxy with an admin socket. For other kinds, a client that moves within the window while
 * the daemon is down returns to its replicated backend.
 */
public enum Staleness {
  /** The cluster has the record. The record's kind decides which version wins. */
  REPLICATED,

  /** The cluster deleted the record after the local copy's last use, and has it again. */
  REPLACED,

  /** The cluster lacks the record, and must replicate it. */
  NEW,

  /**
   * The record has been idle since before a clear of its table, or a purge that could not delete
   * from the proxy. That time names no key, so the record may also belong to a client that was
   * never replicated. Do not replicate it. Removing it is safe on a host that serves no clients.
   */
  MAYBE_PURGED,

  /** The cluster deleted the record. Remove the local copy, and do not replicate it. */
  DELETED,

  /**
   * A proxy that had just started created the record without knowing the replicated one. The
   * replicated backend wins, although the local record was used later.
   */
  PROVISIONAL;

  /**
   * How long after its start a proxy's records can be {@link #PROVISIONAL}. It covers a boot in
   * which the daemon waits for systemd's network timeout of two minutes.
   *
   * @hidden
   */
  public static final Duration START_WINDOW = Duration.ofMinutes(3);

  /** How late the daemon may notice a start. An older use precedes the start. */
  private static final Duration START_TOLERANCE = Duration.ofSeconds(30);

  /**
   * The time of an event that has not happened, or is not remembered.
   *
   * @hidden
   */
  public static final long NEVER = Long.MIN_VALUE;

  /** What last changed a local record. */
  public enum Origin {
    /** A client or an operator, at a known time. */
    USED,

    /** A client, at an unknown time while the daemon was disconnected. */
    USED_UNDATED,

    /** ssyncd wrote the record from the replicated state, so its local time means nothing. */
    RESTORED
  }

  /**
   * The last change of a local record.
   *
   * @param latestMs for {@link Origin#USED}, its time plus the measurement error, so that a doubt
   *     counts in the client's favour
   */
  public record Use(Origin origin, long latestMs) {
    public static final Use UNDATED = new Use(Origin.USED_UNDATED, 0);
    public static final Use RESTORED = new Use(Origin.RESTORED, 0);

    public static Use at(long latestMs) {
      return new Use(Origin.USED, latestMs);
    }
  }

  /**
   * The start of the local proxy, or the creation of a kernel table.
   *
   * @param proxyMs when the proxy started with empty tables, or {@link #NEVER}
   * @param daemonMs when the daemon started
   * @param restoredMs when the proxy received the replicated record, or {@link Long#MAX_VALUE}
   * @hidden
   */
  public record Start(long proxyMs, long daemonMs, long restoredMs) {
    public static final Start UNKNOWN = new Start(NEVER, NEVER, NEVER);

    /**
     * Returns the latest use that leaves a record provisional. No proxy reports when it created a
     * record, so the last use stands in for that time. If the daemon started within the window, its
     * restore gets a second window. A record that was created in the first one thus stays
     * provisional while its client keeps using it.
     */
    public long provisionalUntilMs() {
      if (proxyMs == NEVER) {
        return NEVER;
      }
      long endMs = proxyMs + START_WINDOW.toMillis();
      return Math.min(restoredMs, daemonMs <= endMs ? endMs + START_WINDOW.toMillis() : endMs);
    }

    private boolean coversUseAt(long useMs) {
      return proxyMs != NEVER
          && useMs >= proxyMs - START_TOLERANCE.toMillis()
          && useMs <= provisionalUntilMs();
    }
  }

  /**
   * Applies the rule to a proxy whose start is unknown, so that no record is provisional.
   *
   * @hidden
   */
  public static Staleness judge(
      Use use, boolean replicated, long deletedAtMs, long clearedOrPurgedAtMs) {
    return judge(use, replicated, deletedAtMs, clearedOrPurgedAtMs, Start.UNKNOWN);
  }

  /**
   * The rule, as a pure function. All times are in milliseconds on the same clock.
   *
   * @param replicated whether the cluster has a record with this key
   * @param deletedAtMs the key's last deletion, or {@link #NEVER}; a restart can forget it
   * @param clearedOrPurgedAtMs the table's last clear or purge, or {@link #NEVER}
   * @hidden
   */
  public static Staleness judge(
      Use use, boolean replicated, long deletedAtMs, long clearedOrPurgedAtMs, Start start) {
    boolean dated = use.origin() == Origin.USED;
    boolean deletedSinceUse = deletedAtMs != NEVER && (!dated || use.latestMs() <= deletedAtMs);
    if (replicated) {
      if (dated && deletedSinceUse) {
        return REPLACED;
      }
      return dated && start.coversUseAt(use.latestMs()) ? PROVISIONAL : REPLICATED;
    }
    if (deletedSinceUse || use.origin() == Origin.RESTORED) {
      return DELETED;
    }
    return dated && use.latestMs() <= clearedOrPurgedAtMs ? MAYBE_PURGED : NEW;
  }

  /** Applies {@link #judge} to the local record with the given key. */
  public static Staleness of(TableView state, SessionKey key, Use use) {
    return judge(
        use,
        state.get(key) != null,
        state.droppedAtMs(key).orElse(NEVER),
        state.clearedOrPurgedAtMs(key.scope()).orElse(NEVER));
  }

  /** Returns whether the record must not be replicated until its client uses it again. */
  public boolean isLeftover() {
    return this == MAYBE_PURGED || this == DELETED;
  }

  /** Returns whether the cluster is known to have deleted the record after its last local use. */
  public boolean wasDeletedSinceUse() {
    return this == REPLACED || this == DELETED;
  }
}
