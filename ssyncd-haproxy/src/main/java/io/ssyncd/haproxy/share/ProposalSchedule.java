package io.ssyncd.haproxy.share;

import com.google.common.primitives.Longs;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.FairQueue;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.session.OpaqueKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the pending keys are proposed. Has no clock and does no I/O. Not thread-safe; {@link
 * ChangeProposer} guards it.
 */
final class ProposalSchedule {
  /** With one request, a change would wait for the previous commit before it could be sent. */
  private static final int MAX_REQUESTS_IN_FLIGHT = 4;

  private static final long MIN_REQUEST_INTERVAL_NANOS = Duration.ofMillis(5).toNanos();

  /**
   * After a request with many keys, larger ones are cheaper, and the leader batches them anyway.
   */
  private static final long BUSY_INTERVAL_NANOS = Duration.ofMillis(20).toNanos();

  private static final int MIN_KEYS_WHEN_BUSY = 16;

  /**
   * In a flood, each key lengthens the pause after its request. The pause thus reaches its limit
   * only above 4,000 keys a second, where the commits would otherwise take a tenth of the CPU time.
   */
  private static final long FLOOD_NANOS_PER_KEY = 250_000;

  private static final long MAX_FLOOD_INTERVAL_NANOS = Duration.ofMillis(80).toNanos();

  /** Keys whose proposals all become due when the first of them has waited for the interval. */
  private static final class Deferred {
    final Set<OpaqueKey> keys = new LinkedHashSet<>();
    long untilNanos;
  }

  /** The keys to send next, with the {@link MemberRuntime#nanoTime} at which they became due. */
  private final FairQueue<OpaqueKey, Long> due;

  private final long intervalNanos;
  private final Deferred counters = new Deferred();

  /** The received changes, which their origin usually commits first, and those before them. */
  private Deferred adopted = new Deferred();

  private Deferred olderAdopted = new Deferred();

  /** When the oldest key of each request in flight became due. */
  private final List<Long> inFlight = new ArrayList<>();

  private final Backoff retry = new Backoff(Duration.ofMillis(10), Duration.ofMillis(250));
  private @Nullable Long sendByNanos;
  private long notBeforeNanos;

  /** When the oldest change of a failed request became due, or null after a success. */
  private @Nullable Long failingSinceNanos;

  ProposalSchedule(Duration interval, Predicate<OpaqueKey> hasRecord, long nowNanos) {
    this.intervalNanos = interval.toNanos();
    this.due = new FairQueue<>(OpaqueKey::scopeName, hasRecord);
    this.notBeforeNanos = nowNanos;
  }

  /** Makes a key due. It may wait until the deadline for other keys. */
  void add(OpaqueKey key, long nowNanos, long deadlineNanos) {
    if (!due.containsKey(key)) {
      due.put(key, nowNanos);
    }
    sendBy(due.size() >= ProposalChannel.MAX_RECORDS ? nowNanos : deadlineNanos);
  }

  void sendBy(long nanos) {
    sendByNanos = sendByNanos == null || nanos - sendByNanos < 0 ? nanos : sendByNanos;
  }

  void deferCounters(OpaqueKey key, long nowNanos) {
    defer(counters, key, nowNanos + intervalNanos);
  }

  /** The key becomes due after one to two times the delay. */
  void deferAdopted(OpaqueKey key, long nowNanos, long delayNanos) {
    defer(adopted, key, nowNanos + delayNanos);
  }

  private static void defer(Deferred to, OpaqueKey key, long untilNanos) {
    if (to.keys.isEmpty()) {
      to.untilNanos = untilNanos;
    }
    to.keys.add(key);
  }

  /** Returns the deferred keys whose time has come, or all of them. */
  List<OpaqueKey> takeDeferred(long nowNanos, long adoptedDelayNanos, boolean all) {
    List<OpaqueKey> keys = new ArrayList<>();
    for (Deferred each :
        all ? List.of(counters, olderAdopted, adopted) : List.of(counters, olderAdopted)) {
      if (all || nowNanos - each.untilNanos >= 0) {
        keys.addAll(each.keys);
        each.keys.clear();
      }
    }
    if (olderAdopted.keys.isEmpty()
        && !adopted.keys.isEmpty()
        && nowNanos - adopted.untilNanos >= 0) {
      olderAdopted = adopted;
      olderAdopted.untilNanos = nowNanos + adoptedDelayNanos;
      adopted = new Deferred();
    }
    return keys;
  }

  /** Returns when there is work, or null if only an event can bring any. */
  @Nullable Long nextNanos() {
    Long next =
        sendByNanos == null || !hasFreeSlot()
            ? null
            : Long.valueOf(sendByNanos - notBeforeNanos < 0 ? notBeforeNanos : sendByNanos);
    for (Deferred each : List.of(counters, olderAdopted.keys.isEmpty() ? adopted : olderAdopted)) {
      next =
          each.keys.isEmpty() || (next != null && next - each.untilNanos < 0)
              ? next
              : Long.valueOf(each.untilNanos);
    }
    return next;
  }

  /** A failing leader gets one request at a time. */
  private boolean hasFreeSlot() {
    return inFlight.size() < (failingSinceNanos == null ? MAX_REQUESTS_IN_FLIGHT : 1);
  }

  boolean maySend(long nowNanos) {
    return sendByNanos != null
        && nowNanos - sendByNanos >= 0
        && nowNanos - notBeforeNanos >= 0
        && hasFreeSlot();
  }

  @Nullable OpaqueKey poll() {
    return due.isEmpty() ? null : due.removeNext();
  }

  long oldestDueNanos(long nowNanos) {
    return nowNanos - due.firstValues().mapToLong(dueNanos -> nowNanos - dueNanos).max().orElse(0);
  }

  /** Call after the keys of a request have been taken, even if there were none. */
  void onTaken(boolean more) {
    sendByNanos = more || !due.isEmpty() ? sendByNanos : null;
  }

  void onSent(long dueNanos, int keys, boolean flood, long nowNanos) {
    inFlight.add(dueNanos);
    long busyNanos =
        flood
            ? Longs.constrainToRange(
                keys * FLOOD_NANOS_PER_KEY, BUSY_INTERVAL_NANOS, MAX_FLOOD_INTERVAL_NANOS)
            : BUSY_INTERVAL_NANOS;
    notBeforeNanos =
        nowNanos
            + (keys >= MIN_KEYS_WHEN_BUSY && due.isEmpty()
                ? busyNanos
                : MIN_REQUEST_INTERVAL_NANOS);
  }

  void onCommitted(long dueNanos) {
    inFlight.remove(Long.valueOf(dueNanos));
    retry.reset();
    failingSinceNanos = null;
  }

  void onFailed(long dueNanos, Collection<OpaqueKey> keys, long nowNanos) {
    inFlight.remove(Long.valueOf(dueNanos));
    failingSinceNanos = failingSinceNanos == null ? Long.valueOf(dueNanos) : failingSinceNanos;
    notBeforeNanos = nowNanos + retry.nextDelay().toNanos();
    keys.forEach(key -> due.put(key, dueNanos));
    sendBy(nowNanos);
  }

  /** Call when no key is pending, so that an earlier failure no longer counts. */
  void onDrained() {
    failingSinceNanos = null;
  }

  void removeIf(Predicate<OpaqueKey> keys) {
    due.removeIf((key, dueNanos) -> keys.test(key));
  }

  boolean isIdle() {
    return due.isEmpty() && inFlight.isEmpty();
  }

  /** Returns whether the last request has failed, or has had no response for a while. */
  boolean isStuck(long nowNanos, long limitNanos) {
    return failingSinceNanos != null
        || (!inFlight.isEmpty() && nowNanos - inFlight.get(0) > limitNanos);
  }

  /** Returns how long the oldest change has been due without being committed. */
  long lagNanos(long nowNanos) {
    long lag = nowNanos - oldestDueNanos(nowNanos);
    for (long dueNanos : inFlight) {
      lag = Math.max(lag, nowNanos - dueNanos);
    }
    return failingSinceNanos == null ? lag : Math.max(lag, nowNanos - failingSinceNanos);
  }

  int deferredCount() {
    return counters.keys.size();
  }
}
