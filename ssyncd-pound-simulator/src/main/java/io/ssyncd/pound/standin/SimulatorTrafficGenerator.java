package io.ssyncd.pound.standin;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/**
 * Generates client requests with the keys {@code PREFIX0, PREFIX1, ...}, round-robin across the
 * services.
 */
final class SimulatorTrafficGenerator {
  /** Maximum rate, in requests per second. */
  static final int MAX_RATE = 1_000_000;

  private static final long SECOND = 1_000_000_000L;

  /** How long the traffic thread sleeps when it is ahead of schedule. */
  private static final long SLEEP_NANOS = 1_000_000;

  private final List<SimulatedSessionTable> services;
  private final String prefix;
  private final int distinct;

  SimulatorTrafficGenerator(SimulatorSessionTables tables, String prefix, int distinct) {
    if (distinct < 1) {
      throw new IllegalArgumentException("fewer than one key");
    }
    this.services =
        tables.servicesOfAllListeners().stream()
            .filter(
                s -> s.config().type() != SimulatorSessionType.NONE && s.config().ttlSeconds() >= 0)
            .toList();
    if (services.isEmpty()) {
      throw new IllegalArgumentException("no service keeps sessions");
    }
    this.prefix = prefix;
    this.distinct = distinct;
  }

  void generateRequests(int count) {
    for (int i = 0; i < count; i++) {
      simulateClientRequest(i);
    }
  }

  CompletableFuture<Long> start(int perSecond, Duration duration) {
    if (perSecond < 1 || perSecond > MAX_RATE) {
      throw new IllegalArgumentException("rate " + perSecond + " is not 1 to " + MAX_RATE);
    }
    CompletableFuture<Long> done = new CompletableFuture<>();
    Thread thread =
        new Thread(() -> runAtSteadyRate(perSecond, duration.toNanos(), done), "pound-traffic");
    thread.setDaemon(true);
    thread.start();
    return done;
  }

  private void runAtSteadyRate(int perSecond, long durationNanos, CompletableFuture<Long> done) {
    long made = 0;
    try {
      long start = System.nanoTime();
      long total =
          Math.max(1, Math.multiplyExact(durationNanos / 1_000, (long) perSecond) / 1_000_000);
      while (made < total && !done.isDone()) {
        long due =
            Math.min(total, (long) ((System.nanoTime() - start) / (double) SECOND * perSecond));
        if (made >= due) {
          LockSupport.parkNanos(SLEEP_NANOS);
        }
        for (; made < due && !done.isDone(); made++) {
          simulateClientRequest(made);
        }
      }
      done.complete(made);
    } catch (RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  private void simulateClientRequest(long number) {
    long key = number % distinct;
    SimulatedSessionTable service = services.get((int) (key % services.size()));
    service.routeClientRequestToBackend((prefix + key).getBytes(StandardCharsets.ISO_8859_1));
  }
}
