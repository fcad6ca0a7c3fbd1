package io.ssyncd.haproxy.reconcile;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.LocalEntry;
import io.ssyncd.haproxy.table.PackedKeyMap;
import io.ssyncd.session.OpaqueKey;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The replicated entries that {@code clear table} has removed from this balancer, until the cluster
 * has deleted or restored them. They outlast reloads and restarts of HAProxy. Has no clock and does
 * no I/O. Thread-safe.
 *
 * <p><b>A record is deleted if the losses on all balancers overlap in time.</b> A loss ends with a
 * use of the entry on this balancer, or with its window. The window is {@link #WINDOW_MS} plus two
 * intervals between checks, because a script reaches the balancers one after another. It does not
 * end while only absent balancers have not confirmed the loss. Those do not count if two balancers
 * have lost the entry, and none was seen to keep it.
 *
 * <p>The entry stays absent from HAProxy meanwhile. If it were restored at once, a request of the
 * banned client would look the same as a new ban.
 */
public final class ClearedEntries {
  /** The longest time between the commands on the first and the last balancer. */
  public static final long WINDOW_MS = 30_000;

  /** What one balancer knows about an entry that another has lost. */
  public enum Vote {
    /** It may still lose the entry, or has not responded. */
    UNKNOWN,
    /** It has lost the entry too. */
    CLEARED,
    /** It still has the entry, and a client or an operator has used it. That may be a new ban. */
    IN_USE,
    /** A check after the loss has shown that it still has the entry. */
    KEPT,
    /** Its daemon or its HAProxy is not reachable. */
    ABSENT
  }

  public enum Decision {
    WAIT,
    DELETE,
    /** Restore the entry now. The loss still counts, because the other balancers may follow. */
    RESTORE,
    /** Restore the entry, and forget the loss. */
    GIVE_UP
  }

  public enum Support {
    UNCONFIRMED,
    /** Another balancer was seen to keep the entry. */
    OPPOSED,
    /** The loss needs no other balancer. */
    CONFIRMED
  }

  /**
   * @param seenMs when HAProxy last had the entry for certain
   * @param foundMs when a check found it missing
   * @param usedMs the last use of the lost version
   * @param decisions its {@link StickEntry#hashOfDecisions}
   * @param absent false once ssyncd has restored it
   */
  public record Loss(
      long seenMs,
      long foundMs,
      long deadlineMs,
      long usedMs,
      long decisions,
      boolean absent,
      Support support) {
    /** Returns whether a version has neither a later use nor other decisions than the lost one. */
    public boolean covers(StickEntry version) {
      return version.usedMs() <= usedMs + LocalEntry.CLOCK_JITTER_MS
          && version.hashOfDecisions() == decisions;
    }

    Loss with(long newDeadlineMs, boolean nowAbsent, Support newSupport) {
      return new Loss(seenMs, foundMs, newDeadlineMs, usedMs, decisions, nowAbsent, newSupport);
    }
  }

  private static final List<Support> SUPPORTS = List.of(Support.values());

  private final Mode mode;
  private final PackedKeyMap losses = new PackedKeyMap();
  private volatile int size;

  public ClearedEntries(Mode mode) {
    this.mode = mode;
  }

  /**
   * @param lost the replicated version, with the entry's last local use if that is later
   * @param checkedMs when the previous check began, which still saw the entry
   * @param intervalMs the time between two checks, by which the others can notice their loss later
   */
  public synchronized void add(
      StickEntry lost,
      boolean absent,
      Support support,
      long checkedMs,
      long intervalMs,
      long nowMs) {
    long seenMs = Math.max(checkedMs, lost.usedMs() + LocalEntry.CLOCK_JITTER_MS);
    put(
        lost.key(),
        new Loss(
            seenMs,
            nowMs,
            nowMs + WINDOW_MS + 2 * intervalMs,
            lost.usedMs(),
            lost.hashOfDecisions(),
            absent,
            support));
  }

  /** Handles a write of the entry, and returns whether it was absent. */
  public boolean onWritten(StickEntry entry) {
    if (size == 0) {
      return false;
    }
    synchronized (this) {
      Loss loss = get(entry.key());
      if (loss == null || loss.decisions() != entry.hashOfDecisions()) {
        forget(entry.key());
        return false;
      }
      onRestored(entry.key(), loss);
      return loss.absent();
    }
  }

  private void onRestored(OpaqueKey key, Loss loss) {
    put(
        key,
        loss.with(
            loss.deadlineMs(),
            /* nowAbsent= */ false,
            loss.support() == Support.CONFIRMED ? Support.UNCONFIRMED : loss.support()));
  }

  /** Call when the entry is used on this balancer, or deleted. */
  public void forget(OpaqueKey key) {
    if (size > 0) {
      synchronized (this) {
        losses.remove(key);
        size = losses.size();
      }
    }
  }

  /** Returns whether this balancer confirms another one's loss. */
  public boolean confirms(OpaqueKey key, long nowMs) {
    Loss own = get(key);
    return own != null && nowMs < own.deadlineMs();
  }

  /**
   * Decides about a loss, and records the decision.
   *
   * @param votes one for every other balancer
   */
  public synchronized Decision decide(OpaqueKey key, List<Vote> votes, long nowMs) {
    Loss loss = get(key);
    if (loss == null) {
      return Decision.WAIT;
    }
    int absent = Collections.frequency(votes, Vote.ABSENT);
    int cleared = Collections.frequency(votes, Vote.CLEARED);
    if (loss.support() == Support.CONFIRMED || absent + cleared == votes.size()) {
      put(
          key,
          loss.with(Math.max(loss.deadlineMs(), nowMs + WINDOW_MS), loss.absent(), loss.support()));
      boolean enough =
          absent == 0
              || loss.support() == Support.CONFIRMED
              || (cleared > 0 && loss.support() == Support.UNCONFIRMED);
      return enough ? Decision.DELETE : Decision.WAIT;
    }
    if (nowMs >= loss.deadlineMs()) {
      forget(key);
      return Decision.GIVE_UP;
    }
    boolean inUse = votes.contains(Vote.IN_USE);
    if (!inUse && !votes.contains(Vote.KEPT)) {
      return Decision.WAIT;
    }
    // Where the leader's loss suffices, no other balancer needs to wait for the command.
    boolean restore = loss.absent() && (inUse || mode.letsLeaderConfirmLosses());
    put(key, loss.with(loss.deadlineMs(), loss.absent() && !restore, Support.OPPOSED));
    return restore ? Decision.RESTORE : Decision.WAIT;
  }

  public boolean isAbsent(OpaqueKey key) {
    Loss loss = get(key);
    return loss != null && loss.absent();
  }

  public @Nullable Loss get(OpaqueKey key) {
    if (size == 0) {
      return null;
    }
    synchronized (this) {
      long[] all = losses.get(key);
      return all == null
          ? null
          : new Loss(
              all[0],
              all[1],
              all[2],
              all[3],
              all[4],
              all[5] % 2 != 0,
              SUPPORTS.get((int) all[5] / 2));
    }
  }

  private void put(OpaqueKey key, Loss loss) {
    losses.put(
        key,
        loss.seenMs(),
        loss.foundMs(),
        loss.deadlineMs(),
        loss.usedMs(),
        loss.decisions(),
        2L * SUPPORTS.indexOf(loss.support()) + (loss.absent() ? 1 : 0));
    size = losses.size();
  }

  /** See {@link PackedKeyMap#keysByTable}. */
  public synchronized List<Iterator<OpaqueKey>> keysByTable() {
    return losses.keysByTable();
  }

  public int size() {
    return size;
  }
}
