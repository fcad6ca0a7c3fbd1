package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Recognises a move that only a slow response has caused. HAProxy stores the server when the
 * response arrives, so a request that it routed before an assignment, a refill or a purge brings
 * its old server back. Where the first assignment wins, such a move is undone at once, because the
 * next requests would copy it. Has no clock and does no I/O. Guarded by the connection's lock.
 */
public final class RecentAssignments {
  /** After an assignment or a purge, requests that began before it may end for this long. */
  public static final long SETTLE_MS = 1000;

  /** How long an entry may not return to a server that it has left. */
  public static final long NO_RETURN_MS = 10_000;

  /** Beyond this many keys, new ones are unprotected. That is 40,000 new clients a second. */
  public static final int MAX_KEYS = 65_536;

  /** A refill can have millions of keys. Beyond this many, it protects all keys at once. */
  private static final int MAX_RESTORED_KEYS = 16_384;

  /** How long an undone move waits for the admin socket to show that it was necessary. */
  private static final long HEALTH_DELAY_MS = 3000;

  private static final class History {
    long settledMs;
    Map<Bytes, Long> noReturnUntilMs = Map.of();
    @Nullable StickEntry undoneMove;
    long keepUntilMs;
  }

  /** Linked, so that a tick after a flood does not visit the empty buckets. */
  private final Map<OpaqueKey, History> histories = new LinkedHashMap<>();

  /**
   * The keys that a full write has just added, with the time until which their moves are undone.
   */
  private final Map<OpaqueKey, Long> restoredKeys = new HashMap<>();

  /** The same time for all keys, if a refill did not fit into {@link #restoredKeys}. */
  private long refillSettledMs;

  private final AtomicLong overflows = new AtomicLong();
  private volatile int size;

  /** Returns whether a move to the entry's server may be due to a request from before a change. */
  public boolean mayBeStale(StickEntry move, boolean hadServer, long nowMs) {
    History history = histories.get(move.key());
    return (hadServer
            && (nowMs < refillSettledMs || nowMs < restoredKeys.getOrDefault(move.key(), 0L)))
        || (history != null
            && (nowMs < history.settledMs
                || nowMs < history.noReturnUntilMs.getOrDefault(move.server(), 0L)));
  }

  public void onUndone(StickEntry move, long nowMs) {
    History history = historyOf(move.key());
    history.undoneMove = move;
    history.keepUntilMs = Math.max(history.keepUntilMs, nowMs + HEALTH_DELAY_MS);
  }

  /** However old the assignment is, HAProxy may just have routed its client without the entry. */
  public void onRestored(OpaqueKey key, long nowMs) {
    if (restoredKeys.size() < MAX_RESTORED_KEYS) {
      restoredKeys.put(key, nowMs + SETTLE_MS);
    } else {
      refillSettledMs = nowMs + SETTLE_MS;
    }
  }

  /** Handles any change of an entry. A null version stands for no entry. */
  public void onChanged(
      OpaqueKey key, @Nullable StickEntry before, @Nullable StickEntry after, long nowMs) {
    if (serverOf(before).equals(serverOf(after))) {
      return;
    }
    History history = historyOf(key);
    boolean assigned = after != null && after.hasServer();
    // An assignment that arrives late is protected only briefly, because its server may have died.
    long delayMs =
        after == null ? 0 : Math.max(0, Math.min(nowMs - after.usedMs(), SETTLE_MS * 3 / 4));
    history.settledMs = assigned ? nowMs - delayMs + SETTLE_MS : 0;
    history.keepUntilMs = Math.max(history.keepUntilMs, history.settledMs);
    history.undoneMove = null;
    if (before != null && before.hasServer()) {
      long untilMs = nowMs + (assigned ? NO_RETURN_MS : SETTLE_MS);
      history.noReturnUntilMs = new HashMap<>(history.noReturnUntilMs);
      history.noReturnUntilMs.values().removeIf(endMs -> endMs <= nowMs);
      history.noReturnUntilMs.put(before.server(), untilMs);
      history.keepUntilMs = Math.max(history.keepUntilMs, untilMs);
    }
  }

  private History historyOf(OpaqueKey key) {
    if (histories.size() >= MAX_KEYS && !histories.containsKey(key)) {
      overflows.incrementAndGet();
      return new History();
    }
    return histories.computeIfAbsent(key, absent -> new History());
  }

  private static Bytes serverOf(@Nullable StickEntry entry) {
    return entry == null ? Bytes.EMPTY : entry.server();
  }

  /** Forgets what has settled, and returns the undone moves that may still prove necessary. */
  public List<StickEntry> onTick(long nowMs) {
    List<StickEntry> moves = new ArrayList<>();
    for (Iterator<History> each = histories.values().iterator(); each.hasNext(); ) {
      History history = each.next();
      StickEntry move = history.undoneMove;
      if (history.keepUntilMs <= nowMs) {
        each.remove();
      } else if (move != null && nowMs - move.usedMs() < HEALTH_DELAY_MS) {
        moves.add(move);
      }
    }
    size = histories.size();
    restoredKeys.values().removeIf(settledMs -> settledMs <= nowMs);
    return moves;
  }

  /** Thread-safe. */
  public NodeStatus.QueueStatus queueStatus() {
    return new NodeStatus.QueueStatus(
        "haproxy recent assignments", size, MAX_KEYS, overflows.get());
  }
}
