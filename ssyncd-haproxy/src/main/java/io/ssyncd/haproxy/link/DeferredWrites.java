package io.ssyncd.haproxy.link;

import com.google.common.collect.Iterables;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Postpones the writes that could undo a change which HAProxy has not reported. Guarded by the
 * connection's lock.
 *
 * <p>A write replaces the whole entry, and creates it if it is missing. <b>A write that carries no
 * decision must not undo one.</b> It therefore waits in two cases:
 *
 * <ul>
 *   <li>HAProxy holds back its updates during a full read, and one of them can be a ban. The write
 *       waits for the end of the read.
 *   <li>HAProxy never reports {@code clear table}, and a use from before the command can arrive
 *       after it. Such a late write waits for a lookup through the admin socket. If HAProxy lacks
 *       the entry, the write waits for the next check, which alone decides about a loss.
 * </ul>
 */
final class DeferredWrites {
  /** Bounds each kind of waiting write. Further ones are sent at once. */
  private static final int MAX_KEYS = 65_536;

  /** Keeps the time between an entry's lookup and its write at a few milliseconds. */
  private static final int KEYS_PER_LOOKUP = 256;

  /** An entry with a shorter lifetime could expire while its renewal waits. */
  private static final long MIN_LIFETIME_MS = 3000;

  /** After the admin socket has failed, writes do not wait for it for this long. */
  private static final long RETRY_DELAY_MS = 10_000;

  private static final Logger log = LoggerFactory.getLogger(DeferredWrites.class);

  private final LocalTables tables;
  private final Set<OpaqueKey> untilEndOfRead = new LinkedHashSet<>();

  /** Says for each key whether the write changes more than its last use. */
  private final Map<OpaqueKey, Boolean> untilLookup = new LinkedHashMap<>();

  /** The keys that a lookup has not found, with the {@link TableChecks#number} at that time. */
  private final Map<OpaqueKey, Long> untilCheck = new LinkedHashMap<>();

  private final Set<OpaqueKey> ready = new LinkedHashSet<>();
  private boolean lookingUp;
  private volatile long noLookupBeforeMs;

  DeferredWrites(LocalTables tables) {
    this.tables = tables;
  }

  /**
   * Returns whether a write must wait. Its key is then reconciled again later.
   *
   * @param wanted has the local server ID, by which HAProxy routes
   * @param wasDeferred whether the key comes from {@link #pollReady}
   */
  boolean defer(StickEntry wanted, @Nullable LocalEntry local, boolean wasDeferred) {
    long nowMs = tables.member.config.nowMs();
    if (local == null
        || !local.entry().hasSameDecisionsAs(wanted)
        || local.entry().serverId() != wanted.serverId()
        || (local.hasTime() && local.entry().isExpiredAt(nowMs + MIN_LIFETIME_MS))) {
      return false;
    }
    if (tables.observer.isReading()) {
      return deferUntilEndOfRead(wanted.key());
    }
    if (wasDeferred
        || !tables.isWritten()
        || nowMs - wanted.usedMs() <= LocalEntry.CLOCK_JITTER_MS
        || nowMs < noLookupBeforeMs
        || untilLookup.size() >= MAX_KEYS
        || !isWorthALookup(wanted, local)) {
      return false;
    }
    untilLookup.put(wanted.key(), !local.entry().hasSameDataAs(wanted));
    return true;
  }

  /**
   * Counters always arrive late, so they get a lookup only if they belong to a ban. In a nearly
   * full table, an eviction would explain the entry's absence.
   */
  private boolean isWorthALookup(StickEntry wanted, LocalEntry local) {
    Scope table = wanted.key().scope();
    StickEntry entry = local.entry();
    return (entry.hasSameDataAs(wanted)
            || !Observer.hasSameBans(entry, StickEntry.blank(entry.key(), entry.layout(), 0)))
        && local.hasTrustedServer()
        && !tables.evictions.isNearlyFull(table, tables.mirrors.of(table).size())
        && TableCommands.keyArgument(wanted.key()) != null;
  }

  /** Returns false if there is no room. */
  boolean deferUntilEndOfRead(OpaqueKey key) {
    if (untilEndOfRead.size() < MAX_KEYS) {
      untilEndOfRead.add(key);
    }
    return untilEndOfRead.contains(key);
  }

  /** Call at the end of each full read and each key scan. */
  void onCheckCompleted() {
    if (!tables.observer.isReading()) {
      // The read may have listed an entry long ago, so the write can still need a lookup.
      untilEndOfRead.forEach(key -> tables.member.due.add(key, /* mayBeBan= */ false));
      untilEndOfRead.clear();
    }
    for (Iterator<Map.Entry<OpaqueKey, Long>> each = untilCheck.entrySet().iterator();
        each.hasNext(); ) {
      Map.Entry<OpaqueKey, Long> missing = each.next();
      if (missing.getValue() < tables.checks.number()) {
        ready.add(missing.getKey());
        each.remove();
      }
    }
  }

  boolean hasReady() {
    return !ready.isEmpty();
  }

  @Nullable OpaqueKey pollReady() {
    OpaqueKey key = Iterables.getFirst(ready, null);
    ready.remove(key);
    return key;
  }

  /** Returns whether no entry that HAProxy has is waiting for other data. */
  boolean isSettled() {
    return untilEndOfRead.isEmpty() && !untilLookup.containsValue(true) && ready.isEmpty();
  }

  void startLookupIfDue(PeerConnection connection) {
    if (!lookingUp && !untilLookup.isEmpty()) {
      lookingUp = true;
      List<OpaqueKey> first = nextLookup();
      tables.member.runtime.start("ssyncd-haproxy-lookup", () -> lookUp(first, connection));
    }
  }

  List<OpaqueKey> nextLookup() {
    return untilLookup.keySet().stream().limit(KEYS_PER_LOOKUP).toList();
  }

  void onLookedUp(List<OpaqueKey> keys, Set<OpaqueKey> missing) {
    for (OpaqueKey key : keys) {
      untilLookup.remove(key);
      if (missing.contains(key) && untilCheck.size() < MAX_KEYS) {
        untilCheck.putIfAbsent(key, tables.checks.number());
        tables.checks.requestCheckAfter(tables.member.config.nowMs());
      } else {
        ready.add(key);
      }
    }
  }

  /** Runs on a thread of its own. */
  private void lookUp(List<OpaqueKey> first, PeerConnection connection) {
    MemberState member = tables.member;
    List<OpaqueKey> keys = first;
    try (AdminSocket admin =
        AdminSocket.open(member.runtime, member.config.connector(), member.config.adminSocket())) {
      String section = admin.findConnectedSection().name();
      while (!keys.isEmpty()) {
        List<Long> remainingMs = TableCommands.remainingMs(admin, section, keys);
        Set<OpaqueKey> missing = new HashSet<>();
        for (int i = 0; i < keys.size(); i++) {
          if (remainingMs.get(i) < 0) {
            missing.add(keys.get(i));
          }
        }
        keys = finish(connection, keys, missing);
      }
    } catch (IOException e) {
      // The readiness check reports a lasting failure.
      log.debug("Entries are written without a lookup: {}", e.toString());
      noLookupBeforeMs = member.config.nowMs() + RETRY_DELAY_MS;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      while (!keys.isEmpty()) {
        keys = finish(connection, keys, Set.of());
      }
    }
  }

  /** Returns the next keys to look up. If there are none, the thread must end. */
  private List<OpaqueKey> finish(
      PeerConnection connection, List<OpaqueKey> keys, Set<OpaqueKey> missing) {
    connection.lock.lock();
    try {
      onLookedUp(keys, missing);
      List<OpaqueKey> next = tables.isClosed() ? List.of() : nextLookup();
      lookingUp = !next.isEmpty();
      return next;
    } finally {
      connection.lock.unlock();
      connection.wakeUp();
    }
  }
}
