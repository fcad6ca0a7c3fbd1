package io.ssyncd.sink.pair;

import io.ssyncd.node.HostRecords;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.table.TableView;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Translates replicated sessions to the listener and service indexes of this host's Pound, which
 * legacy backups use. The cluster identifies a service by a label, or by index in older records.
 * While a session exists in both forms, the backup gets the newer one. Each connection has its own
 * instance; not thread-safe.
 */
final class LegacySessionIndexMapper {
  private static final long RECHECK_INTERVAL_NANOS = 1_000_000_000;

  private final HostRecords localRecords;
  private final TableView table;

  /** One sample session for each backend that this host's Pound lacks. */
  private final Map<Backend, HttpSession> unmappable = new HashMap<>();

  private long lastCheckNanos = System.nanoTime();

  LegacySessionIndexMapper(HostRecords localRecords, TableView table) {
    this.localRecords = localRecords;
    this.table = table;
  }

  private record Backend(String farm, long listener, long service, long backend) {
    static Backend of(HttpSession session) {
      HttpKey key = session.key();
      return new Backend(key.farm(), key.listener(), key.service(), session.backend());
    }
  }

  /**
   * Returns the session with the indexes of this host's Pound, or null if that Pound lacks its
   * service or backend.
   */
  @Nullable HttpSession toLocalIndexes(HttpSession session) {
    HttpSession mapped =
        session.key().isLabelled() ? resolveLabelsToLocalIndexes(session) : session;
    if (mapped == null) {
      unmappable.put(Backend.of(session), session);
    }
    return mapped;
  }

  private @Nullable HttpSession resolveLabelsToLocalIndexes(HttpSession session) {
    return (HttpSession) localRecords.here(session).orElse(null);
  }

  /**
   * Returns the key with the indexes of this host's Pound, or null if that Pound lacks its service.
   */
  @Nullable HttpKey toLocalIndexes(HttpKey key) {
    return key.isLabelled() ? (HttpKey) localRecords.here(key).orElse(null) : key;
  }

  /**
   * Returns whether some sessions could not be translated because this host's Pound lacks their
   * service or backend.
   */
  boolean hasUnmappableSessions() {
    return !unmappable.isEmpty();
  }

  /**
   * Returns whether a previously untranslatable session can now be translated, for example because
   * this host's Pound has started. Checks at most once per second.
   */
  boolean recheckUnmappableSessions() {
    long nanos = System.nanoTime();
    if (unmappable.isEmpty() || nanos - lastCheckNanos < RECHECK_INTERVAL_NANOS) {
      return false;
    }
    lastCheckNanos = nanos;
    return unmappable.values().removeIf(session -> resolveLabelsToLocalIndexes(session) != null);
  }

  /**
   * Returns the same client's session under its other key form (label or index), or null if the
   * replicated state has none.
   */
  @Nullable HttpSession findUnderAlternateKeyForm(HttpKey key) {
    return (HttpSession) localRecords.other(key, table);
  }
}
