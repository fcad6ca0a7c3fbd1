package io.ssyncd.bench;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;

/**
 * Finds out when entries arrive in the table {@code shop} of all given HAProxys. It polls one
 * runtime socket for the oldest missing entry, so each result is an upper bound. The pause between
 * polls is a tenth of the wait so far, from 0.1 to 1 ms, so that short lags are resolved too.
 * Thread-safe.
 */
final class StickEntryProbe implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final long MIN_PAUSE_NANOS = 100_000;
  private static final long MAX_PAUSE_NANOS = 1_000_000;
  private static final String PROMPT = "> ";

  private final List<SocketChannel> sockets = new ArrayList<>();
  private final ByteBuffer input = ByteBuffer.allocate(4096);
  private final ExecutorService poller =
      Executors.newSingleThreadExecutor(Threads.daemonFactory("probe"));
  private final Map<String, Future<Long>> arrivals = new ConcurrentHashMap<>();

  StickEntryProbe(List<HaproxyProcess> proxies) throws IOException {
    for (HaproxyProcess haproxy : proxies) {
      SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(haproxy.adminSocket()));
      sockets.add(socket);
      String unused = request(socket, "prompt");
    }
  }

  void watch(String key) {
    long sinceNanos = System.nanoTime();
    arrivals.put(key, poller.submit(() -> pollUntilPresent(key, sinceNanos)));
  }

  /** Returns the {@link System#nanoTime} at which a watched entry was first seen. */
  long awaitArrivalNanos(String key) throws IOException, InterruptedException {
    try {
      return Objects.requireNonNull(arrivals.get(key)).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw new IOException("The entry " + key + " was not found in every HAProxy.", e);
    }
  }

  private long pollUntilPresent(String key, long sinceNanos) throws IOException {
    for (SocketChannel socket : sockets) {
      while (!request(socket, "show table shop key " + key).contains("key=" + key)) {
        long tenth = (System.nanoTime() - sinceNanos) / 10;
        LockSupport.parkNanos(Math.max(MIN_PAUSE_NANOS, Math.min(tenth, MAX_PAUSE_NANOS)));
      }
    }
    return System.nanoTime();
  }

  private String request(SocketChannel socket, String command) throws IOException {
    socket.write(StandardCharsets.US_ASCII.encode(command + "\n"));
    StringBuilder response = new StringBuilder();
    while (!response.toString().endsWith(PROMPT)) {
      if (socket.read(input.clear()) < 0) {
        throw new EOFException("HAProxy closed its runtime socket.");
      }
      response.append(StandardCharsets.US_ASCII.decode(input.flip()));
    }
    return response.toString();
  }

  @Override
  public void close() throws IOException {
    poller.shutdownNow();
    for (SocketChannel socket : sockets) {
      socket.close();
    }
  }
}
