package io.ssyncd.sink.pair;

import io.ssyncd.node.HostRecords;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.table.TableView;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Translates replicated sessions for a legacy backup (the old C++ ssyncd), which identifies
 * listeners, services and backends by their positions in pound.cfg. Replicated sessions normally
 * use stable IDs instead, which survive a reordering of that file. The translation uses this host's
 * pound.cfg.
 *
 * <p>Older records still use positions. If a session is replicated in both forms, the backup gets
 * the newer one. Each connection has its own instance. Not thread-safe.
 */
final class LegacyPoundSessionTranslator {
  private static final long RECHECK_INTERVAL_NANOS = 1_000_000_000;

  private final HostRecords localRecords;
  private final TableView table;

  /** One sample session for each backend that this host's Pound lacks. */
  private final Map<PoundBackendId, HttpSession> unmappable = new HashMap<>();

  private long lastCheckNanos = System.nanoTime();

  LegacyPoundSessionTranslator(HostRecords localRecords, TableView table) {
    this.localRecords = localRecords;
    this.table = table;
  }

  private record PoundBackendId(String farm, long listener, long service, long backend) {
    static PoundBackendId of(HttpSession session) {
      HttpKey key = session.key();
      return new PoundBackendId(key.farm(), key.listener(), key.service(), session.backend());
    }
  }

  /**
   * Returns the session with its listener, service and backend given as positions in this host's
   * pound.cfg. Returns null if that file lacks the service or backend.
   */
  @Nullable HttpSession translateToLocalPoundPositions(HttpSession session) {
    HttpSession mapped =
        session.key().isLabelled() ? translateSessionWithStableIds(session) : session;
    if (mapped == null) {
      unmappable.put(PoundBackendId.of(session), session);
    }
    return mapped;
  }

  private @Nullable HttpSession translateSessionWithStableIds(HttpSession session) {
    return (HttpSession) localRecords.here(session).orElse(null);
  }

  /**
   * Returns the session key with its listener and service given as positions in this host's
   * pound.cfg. Returns null if that file lacks the service.
   */
  @Nullable HttpKey translateToLocalPoundPositions(HttpKey key) {
    return key.isLabelled() ? (HttpKey) localRecords.here(key).orElse(null) : key;
  }

  boolean hasUntranslatableSessions() {
    return !unmappable.isEmpty();
  }

  /**
   * Returns whether a session whose service or backend was missing from this host's Pound can now
   * be translated. That happens, for example, when Pound starts. Checks at most once per second,
   * and returns false in between.
   */
  boolean hasAnySessionBecomeTranslatable() {
    long nanos = System.nanoTime();
    if (unmappable.isEmpty() || nanos - lastCheckNanos < RECHECK_INTERVAL_NANOS) {
      return false;
    }
    lastCheckNanos = nanos;
    return unmappable.values().removeIf(session -> translateSessionWithStableIds(session) != null);
  }

  /**
   * A session can be replicated under two keys: one with its service's stable ID, and one with the
   * service's position in pound.cfg. Given one key, returns the replicated session under the other
   * key, or null if there is none.
   */
  @Nullable HttpSession findSessionByAlternateKey(HttpKey key) {
    return (HttpSession) localRecords.other(key, table);
  }
}
