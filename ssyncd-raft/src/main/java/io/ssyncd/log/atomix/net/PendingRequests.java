package io.ssyncd.log.atomix.net;

import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The outstanding requests to one member, by request ID. Thread-safe. */
final class PendingRequests {
  private final String peerName;
  private final TransportCounters counters;
  private final AtomicLong ids = new AtomicLong();
  private final Map<Long, PendingRequest> pending = new ConcurrentHashMap<>();

  PendingRequests(String peerName, TransportCounters counters) {
    this.peerName = peerName;
    this.counters = counters;
  }

  long nextId() {
    return ids.incrementAndGet();
  }

  int size() {
    return pending.size();
  }

  PendingRequest add(TransportFrame frame, Duration timeout) {
    long now = System.nanoTime();
    PendingRequest request =
        new PendingRequest(
            frame, now, now + timeout.toNanos(), new AtomicBoolean(), new CompletableFuture<>());
    pending.put(frame.id(), request);
    return request;
  }

  /** Removes and returns a request, or returns null if it was already removed. */
  @Nullable PendingRequest remove(long id) {
    return pending.remove(id);
  }

  Collection<PendingRequest> all() {
    return pending.values();
  }

  /** Fails a request if it is still pending. */
  void fail(PendingRequest request, Throwable cause) {
    if (pending.remove(request.frame().id()) != null) {
      request.response().completeExceptionally(cause);
    }
  }

  void failAll(Function<PendingRequest, Throwable> causeForRequest) {
    pending.values().forEach(request -> fail(request, causeForRequest.apply(request)));
  }

  /**
   * Fails the requests whose deadline has passed.
   *
   * @param now the current {@link System#nanoTime}
   * @param lastContactNanos the {@link System#nanoTime} at which the last frame arrived from the
   *     member
   * @return true if a request timed out and no frame has arrived since it was sent, which suggests
   *     a dead connection
   */
  boolean expireOverdueRequests(long now, long lastContactNanos) {
    boolean unresponsive = false;
    for (PendingRequest request : pending.values()) {
      if (now - request.deadlineNanos() >= 0) {
        counters.timeouts.increment();
        unresponsive |= lastContactNanos - request.sentAtNanos() < 0;
        long millis = TimeUnit.NANOSECONDS.toMillis(now - request.sentAtNanos());
        fail(
            request,
            new TimeoutException(
                peerName
                    + " did not respond to the "
                    + request.frame().subject()
                    + " request within "
                    + millis
                    + " ms"));
      }
    }
    return unresponsive;
  }
}
