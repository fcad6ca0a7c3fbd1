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
final class Positions {
  private static final long LOOK_NANOS = 1_000_000_000;

  private final HostRecords known;
  private final TableView table;

  /** One sample session for each backend that this host's Pound lacks. */
  private final Map<Backend, HttpSession> nowhere = new HashMap<>();

  private long lookedNanos = System.nanoTime();

  Positions(HostRecords known, TableView table) {
    this.known = known;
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
  @Nullable HttpSession of(HttpSession session) {
    HttpSession told = session.key().isLabelled() ? here(session) : session;
    if (told == null) {
      nowhere.put(Backend.of(session), session);
    }
    return told;
  }

  private @Nullable HttpSession here(HttpSession session) {
    return (HttpSession) known.here(session).orElse(null);
  }

  /**
   * Returns the key with the indexes of this host's Pound, or null if that Pound lacks its service.
   */
  @Nullable HttpKey of(HttpKey key) {
    return key.isLabelled() ? (HttpKey) known.here(key).orElse(null) : key;
  }

  /**
   * Returns whether some sessions could not be translated because this host's Pound lacks their
   * service or backend.
   */
  boolean areMissing() {
    return !nowhere.isEmpty();
  }

  /**
   * Returns whether a previously untranslatable session can now be translated, for example because
   * this host's Pound has started. Checks at most once per second.
   */
  boolean areFound() {
    long nanos = System.nanoTime();
    if (nowhere.isEmpty() || nanos - lookedNanos < LOOK_NANOS) {
      return false;
    }
    lookedNanos = nanos;
    return nowhere.values().removeIf(session -> here(session) != null);
  }

  /**
   * Returns the same client's session under its other key form (label or index), or null if the
   * replicated state has none.
   */
  @Nullable HttpSession other(HttpKey key) {
    return (HttpSession) known.other(key, table);
  }
}
