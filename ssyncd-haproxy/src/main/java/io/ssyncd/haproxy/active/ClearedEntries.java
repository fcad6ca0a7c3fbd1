package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides what happens to the replicated entries that one active-active HAProxy process has lost.
 * Has no clock and does no I/O. Guarded by the connection's lock, except for {@link #onNearlyFull}.
 *
 * <p>A check is a full read or a key scan. A loss that it finds counts as {@code clear table} only
 * if the table cannot have evicted the entry. The entry is deleted if such losses on all balancers
 * overlap in time. A loss ends with its window, with a use of the entry on this balancer, and with
 * the connection, so a restart never counts.
 *
 * <p>The window is {@link #WINDOW_MS} plus two check intervals, because a script reaches the
 * balancers one after another, and their checks are not synchronised. A table may have evicted
 * entries if its size is unknown, or if it was 90% full since the previous check. The deletion
 * names the record's last use, so that it fails if a new ban is committed first.
 *
 * <p>The entry stays absent from HAProxy meanwhile. If it were restored at once, a request of the
 * banned client would look the same as a new ban.
 */
public final class ClearedEntries {
  /** The longest time between the commands on the first and the last balancer. */
  public static final long WINDOW_MS = 30_000;

  /** What one balancer knows about an entry that another has lost. */
  public enum Vote {
    /** It has lost the entry too. */
    CLEARED,
    /** It still has the entry, and a client or an operator has used it. That may be a new ban. */
    IN_USE,
    /** It may still lose the entry, or has not responded. */
    UNKNOWN
  }

  public enum Decision {
    WAIT,
    DELETE,
    /** Restore the entry now. The loss still counts, because the other balancers may follow. */
    RESTORE,
    /** Restore the entry, and forget the loss. */
    GIVE_UP
  }

  /**
   * @param seenMs when HAProxy last had the entry for certain
   * @param foundMs when a check found it missing
   * @param absent false once ssyncd has restored it
   */
  public record Loss(long seenMs, long foundMs, long deadlineMs, boolean absent) {}

  private final PackedKeyMap losses = new PackedKeyMap();
  private final Map<Scope, Long> nearlyFullMs = new ConcurrentHashMap<>();
  private long runningCheckStartMs;
  private long completedCheckStartMs;

  public void onCheckStarted(long nowMs) {
    runningCheckStartMs = nowMs;
  }

  /** Call after the check's calls of {@link #onMissing}. */
  public void onCheckCompleted() {
    completedCheckStartMs = runningCheckStartMs;
  }

  public void onNearlyFull(Scope table, long nowMs) {
    nearlyFullMs.merge(table, nowMs, Math::max);
  }

  /** Returns whether the table may have evicted an entry that the last check still saw. */
  public boolean mayHaveEvicted(Scope table) {
    return nearlyFullMs.getOrDefault(table, Long.MIN_VALUE) >= completedCheckStartMs;
  }

  /**
   * Records a loss, and returns false if it may be an eviction.
   *
   * @param usedMs the last use of the lost version
   * @param intervalMs the time between two checks, by which the others can notice their loss later
   */
  public boolean onMissing(OpaqueKey key, long usedMs, long intervalMs, long nowMs) {
    if (isAbsent(key)) {
      return true;
    }
    if (mayHaveEvicted(key.scope())) {
      return false;
    }
    long seenMs = Math.max(completedCheckStartMs, usedMs + LocalEntry.CLOCK_JITTER_MS);
    put(key, new Loss(seenMs, nowMs, nowMs + WINDOW_MS + 2 * intervalMs, /* absent= */ true));
    return true;
  }

  /** Handles a key that a check has shown. */
  public void onListed(OpaqueKey key) {
    if (isAbsent(key)) {
      forget(key);
    }
  }

  public void onRestored(OpaqueKey key) {
    Loss loss = get(key);
    if (loss != null) {
      put(key, new Loss(loss.seenMs(), loss.foundMs(), loss.deadlineMs(), /* absent= */ false));
    }
  }

  /** Call when the entry is used on this balancer, changed or deleted. */
  public void forget(OpaqueKey key) {
    losses.remove(key);
  }

  /**
   * Votes on another balancer's {@link Loss}, whose times must be converted to this host's clock.
   *
   * @param usedMs the entry's last use on this balancer, or 0
   */
  public Vote vote(OpaqueKey key, long usedMs, long seenMs, long foundMs, long nowMs) {
    Loss own = get(key);
    if (own != null && nowMs < own.deadlineMs()) {
      return Vote.CLEARED;
    }
    return usedMs > seenMs && completedCheckStartMs > foundMs ? Vote.IN_USE : Vote.UNKNOWN;
  }

  /**
   * @param votes one for every other balancer, whether or not it is reachable
   */
  public Decision decide(OpaqueKey key, List<Vote> votes, long nowMs) {
    Loss loss = get(key);
    if (loss == null) {
      return Decision.WAIT;
    }
    if (nowMs >= loss.deadlineMs()) {
      return Decision.GIVE_UP;
    }
    if (votes.stream().allMatch(Vote.CLEARED::equals)) {
      return Decision.DELETE;
    }
    return loss.absent() && votes.contains(Vote.IN_USE) ? Decision.RESTORE : Decision.WAIT;
  }

  public boolean isAbsent(OpaqueKey key) {
    Loss loss = get(key);
    return loss != null && loss.absent();
  }

  public @Nullable Loss get(OpaqueKey key) {
    long[] values = losses.get(key);
    return values == null ? null : new Loss(values[0], values[1], values[2], values[3] != 0);
  }

  private void put(OpaqueKey key, Loss loss) {
    losses.put(key, loss.seenMs(), loss.foundMs(), loss.deadlineMs(), loss.absent() ? 1 : 0);
  }

  /** See {@link PackedKeyMap#keysByTable}. */
  public List<Iterator<OpaqueKey>> keysByTable() {
    return losses.keysByTable();
  }

  public int size() {
    return losses.size();
  }
}
