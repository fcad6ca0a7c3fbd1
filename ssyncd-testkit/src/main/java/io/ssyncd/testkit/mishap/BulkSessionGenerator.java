package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Generates load by creating many Pound sessions through the VIP, over persistent HTTP connections.
 * The test does not check which backends these sessions reach.
 */
final class BulkSessionGenerator {
  static final int CONNECTIONS = 4;

  private static final int TIMEOUT_MILLIS = 2000;
  private static final long RECONNECT_MILLIS = 100;
  private static final AtomicLong KEYS = new AtomicLong();

  private final AtomicLong started = new AtomicLong();
  private final AtomicLong created = new AtomicLong();
  private final AtomicLong failed = new AtomicLong();
  private final long startNanos = System.nanoTime();
  private final int count;
  private final int perSecond;
  private final Duration limit;

  record RequestCounts(long served, long failed) {}

  private BulkSessionGenerator(int count, int perSecond, Duration limit) {
    this.count = count;
    this.perSecond = perSecond;
    this.limit = limit;
  }

  /**
   * Creates sessions by sending requests with new cookies, at most {@code perSecond} per second.
   * Returns after {@code maxRequests} requests or when the time limit expires.
   */
  static RequestCounts generateSessions(
      NetworkNamespace clientHost,
      int connections,
      int maxRequests,
      int perSecond,
      Duration timeLimit)
      throws IOException, InterruptedException {
    BulkSessionGenerator load = new BulkSessionGenerator(maxRequests, perSecond, timeLimit);
    ExecutorService threads = Executors.newFixedThreadPool(connections);
    try {
      return clientHost.callInNamespace(
          () -> {
            Callable<Void> sender = load::sendRequestsUntilLimitReached;
            for (Future<Void> each : threads.invokeAll(Collections.nCopies(connections, sender))) {
              each.get();
            }
            return new RequestCounts(load.created.get(), load.failed.get());
          });
    } finally {
      threads.shutdownNow();
    }
  }

  private @Nullable Void sendRequestsUntilLimitReached() throws InterruptedException {
    while (isWithinRequestAndTimeLimits()) {
      try (Socket socket = new Socket()) {
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.connect(
            new InetSocketAddress(MishapFarms.VIP, FarmKind.HTTP.port()), TIMEOUT_MILLIS);
        BufferedReader in = HttpMessages.createReader(socket);
        while (isWithinRequestAndTimeLimits()) {
          long due = startNanos + started.getAndIncrement() * 1_000_000_000L / perSecond;
          TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
          String cookie = "bulk" + KEYS.incrementAndGet();
          socket
              .getOutputStream()
              .write(HttpMessages.buildRequest(MishapFarms.BULK_PATH, cookie, true));
          String unused = HttpMessages.readBody(in);
          created.incrementAndGet();
        }
      } catch (IOException e) {
        failed.incrementAndGet();
        Thread.sleep(RECONNECT_MILLIS);
      }
    }
    return null;
  }

  private boolean isWithinRequestAndTimeLimits() {
    return started.get() < count && ConditionPoller.elapsedSince(startNanos).compareTo(limit) < 0;
  }
}
