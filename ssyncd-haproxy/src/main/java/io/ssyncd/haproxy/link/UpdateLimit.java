package io.ssyncd.haproxy.link;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HaproxyWarning;
import org.jspecify.annotations.Nullable;

/**
 * Diagnoses and advises on HAProxy's {@code tune.peers.max-updates-at-once}.
 *
 * <p>HAProxy visits at most that many tables before it yields. A release without upstream commit
 * 60e7116be, such as Debian 12's 2.6.12, then starts again at the same table. If it has more tables
 * than the limit, it announces them all, but never ends a read, confirms no barrier, and withholds
 * the updates of the remaining tables. No message of a peer changes that loop, and no command
 * changes the limit.
 *
 * <p>The diagnosis relies on that behaviour, because distributions backport fixes and haproxy.cfg
 * may be unreadable. A hung HAProxy also stalls a read, but it fails the next handshake.
 *
 * <p>The link's thread reports the events, and any thread may call {@link #warning}.
 */
final class UpdateLimit {
  private static final int DEFAULT = 200;

  /** This many updates with long keys still fit into HAProxy's default buffer. */
  private static final int FITS_BUFFER = 50;

  private int previousTables;
  private volatile int excessiveTables;

  /**
   * @param stalledTables how many tables HAProxy announced before its first read stalled, or 0 if
   *     the attempt failed in another way
   */
  void onConnectionFailed(int stalledTables) {
    excessiveTables = stalledTables > 1 && stalledTables == previousTables ? stalledTables : 0;
    previousTables = stalledTables;
  }

  void onReadCompleted() {
    previousTables = 0;
    excessiveTables = 0;
  }

  boolean isExceeded() {
    return excessiveTables > 0;
  }

  @Nullable Warning warning() {
    int tables = excessiveTables;
    return tables == 0
        ? null
        : HaproxyWarning.HAPROXY_RELEASE_FAULTY.createWarning(
            ("HAProxy never finishes sending its %d stick tables, so none of them is replicated."
                    + " Older releases cannot share more tables than"
                    + " tune.peers.max-updates-at-once, which is %d by default. Set"
                    + " \"tune.peers.max-updates-at-once %d\" in the global section, and reload"
                    + " HAProxy.")
                .formatted(tables, DEFAULT, Math.max(DEFAULT, 2 * tables)));
  }

  /** Returns the remedy for a full buffer. It never puts the limit below the number of tables. */
  static String adviseOnFullBuffer(int tables) {
    return tables >= DEFAULT
        ? "Raise tune.bufsize in haproxy.cfg, and report this."
        : ("Set \"tune.peers.max-updates-at-once %d\" in haproxy.cfg, and report this. That value"
                + " must never be below the number of stick tables.")
            .formatted(Math.max(FITS_BUFFER, tables));
  }
}
