package io.ssyncd.system.security;

import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens 200 connections a second to each given test member, from another local address. Each
 * connection sends the same payload and stays open until {@value #MAX_OPEN_CONNECTIONS} newer
 * connections exist. Stops automatically after {@value #MAX_CONNECTIONS} connections.
 */
final class ConnectionFlood implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ConnectionFlood.class);
  private static final int EVERY_MILLIS = 5;
  private static final int MAX_CONNECTIONS = 60_000;
  private static final int MAX_OPEN_CONNECTIONS = 1_000;

  private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
  private final Deque<Socket> open = new ArrayDeque<>();
  private final AtomicInteger made = new AtomicInteger();
  private final String from;
  private final byte[] payload;

  private ConnectionFlood(String from, byte[] payload) {
    this.from = from;
    this.payload = payload;
  }

  static ConnectionFlood start(List<TestClusterMember> members, String from, byte[] payload) {
    ConnectionFlood flood = new ConnectionFlood(from, payload);
    var unused =
        flood.thread.scheduleAtFixedRate(
            () -> members.forEach(flood::connect), 0, EVERY_MILLIS, TimeUnit.MILLISECONDS);
    return flood;
  }

  private void connect(TestClusterMember to) {
    if (made.get() >= MAX_CONNECTIONS) {
      thread.shutdown();
      return;
    }
    Socket socket = new Socket();
    open.add(socket);
    try {
      socket.bind(new InetSocketAddress(from, 0));
      socket.connect(new InetSocketAddress(to.host().address(), Host.PORT), 1000);
      made.incrementAndGet();
      socket.getOutputStream().write(payload);
    } catch (IOException refused) {
      log.trace("{} is down, or hung up", to.name(), refused);
    }
    if (open.size() > MAX_OPEN_CONNECTIONS) {
      close(open.remove());
    }
  }

  private static void close(Socket socket) {
    try {
      socket.close();
    } catch (IOException e) {
      log.warn("a socket does not close", e);
    }
  }

  /** Returns the number of connections established so far. */
  int connectionCount() {
    return made.get();
  }

  @Override
  public void close() {
    thread.shutdownNow();
    try {
      if (!thread.awaitTermination(10, TimeUnit.SECONDS)) {
        throw new IllegalStateException("the flood does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    open.forEach(ConnectionFlood::close);
  }
}
