package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.session.OpaqueKey;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The state of the {@link CounterExchange} with one other balancer, and the pacing of the requests
 * to it. Guarded by the {@link CounterStore}'s monitor.
 */
final class CounterPeer {
  /** A bit of the sequence number. Once set, it stays set, so the number still only rises. */
  static final long COMPLETE = 1L << 62;

  static final long HEARTBEAT_NANOS = TimeUnit.SECONDS.toNanos(1);
  static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  final KeyQueue unsent;
  Map<String, TableLayout> tables = Map.of();
  long lastSequence;
  long receivedNanos;
  long notBeforeNanos;
  boolean accepting;

  /** Counts the member's incarnations, and marks the entries of its shares. */
  int mark;

  /** Whether all of this balancer's keys were sent to the member. */
  boolean sentAll;

  private long incarnation;
  private long incarnationNanos;
  private long sequence;
  private long sentNanos;
  private boolean requestInFlight;

  CounterPeer(KeyQueue unsent, long nowNanos) {
    this.unsent = unsent;
    this.receivedNanos = nowNanos;
    this.sentNanos = nowNanos - HEARTBEAT_NANOS;
    this.notBeforeNanos = sentNanos;
  }

  /** Returns whether the incarnation is a new one, which gets all keys. */
  boolean onIncarnation(long current, long nowNanos) {
    if (current == incarnation) {
      return false;
    }
    incarnation = current;
    incarnationNanos = nowNanos;
    lastSequence = 0;
    mark++;
    unsent.addAll();
    return true;
  }

  /** Returns whether a request should follow at {@link #notBeforeNanos}. */
  boolean needsRequest(boolean hasKeys, long nowNanos) {
    return !requestInFlight && (hasKeys || nowNanos - sentNanos >= HEARTBEAT_NANOS);
  }

  long nextSequence() {
    return ++sequence | (sentAll ? COMPLETE : 0);
  }

  void onRequest(boolean hadKeys, long nowNanos) {
    requestInFlight = true;
    sentNanos = nowNanos;
    // Only a backlog may follow at once.
    notBeforeNanos = nowNanos + (hadKeys && unsent.isEmpty() ? INTERVAL_NANOS : 0);
  }

  void onAccepted() {
    requestInFlight = false;
    accepting = true;
  }

  /** Queues the request's keys again. The retry is an empty heartbeat. */
  void onFailure(List<OpaqueKey> keys, long nowNanos) {
    requestInFlight = false;
    accepting = false;
    keys.forEach(unsent::addRemoved);
    sentNanos = nowNanos - HEARTBEAT_NANOS;
    notBeforeNanos = nowNanos + RETRY_NANOS;
  }

  CounterExchange.PeerView view(long nowNanos) {
    return new CounterExchange.PeerView(
        /* isSilent= */ nowNanos - receivedNanos > 5 * HEARTBEAT_NANOS,
        tables,
        /* isSettled= */ incarnation != 0
            && receivedNanos - incarnationNanos > 2 * HEARTBEAT_NANOS);
  }
}
