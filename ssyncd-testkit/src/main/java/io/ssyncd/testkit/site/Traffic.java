package io.ssyncd.testkit.site;

import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.site.Recorder.Client;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.net.StandardProtocolFamily;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Sends requests to a site's VIP at a fixed rate, each on a new connection, and samples the VIP
 * holders at the same rate. One thread does both, and never waits for a response.
 */
final class Traffic implements AutoCloseable {
  /** Shorter than TCP's first retransmission, so that no request outlives a failover. */
  private static final long TIMEOUT_MS = 900;

  private static final Pattern RESPONSE = Pattern.compile("(?s)HTTP/1\\.. 200 .*\r\n\r\n(\\S+);");

  private record Request(Client client, long startMs, ByteBuffer response) {}

  final List<Client> clients = new CopyOnWriteArrayList<>();
  private final Deque<Client> turns = new ArrayDeque<>();
  private final Random random = new Random(0);
  private final Recorder recorder;
  private final FutureTask<Boolean> task;
  private volatile boolean closed;

  Traffic(Recorder recorder, Callable<Set<Integer>> holders, long intervalMs) {
    this.recorder = recorder;
    task =
        new FutureTask<>(
            () -> {
              run(holders, intervalMs);
              return true;
            });
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  void start(NetworkNamespace namespace) throws IOException, InterruptedException {
    // A thread inherits the network namespace of the thread that starts it.
    namespace.callInNamespace(
        () -> {
          Thread thread = new Thread(task, "traffic");
          thread.setDaemon(true);
          thread.start();
          return thread;
        });
  }

  /** Throws if the thread has failed, which would otherwise look like an outage. */
  void checkRunning() throws InterruptedException {
    if (task.isDone()) {
      try {
        task.get();
      } catch (ExecutionException e) {
        throw new IllegalStateException("The drill's clients have failed.", e);
      }
    }
  }

  private void run(Callable<Set<Integer>> holders, long intervalMs) throws Exception {
    try (Selector selector = Selector.open()) {
      long nextMs = nowMs();
      while (!closed || !selector.keys().isEmpty()) {
        if (!closed && nowMs() >= nextMs) {
          nextMs = nowMs() + intervalMs;
          recorder.onHolders(nowMs(), holders.call());
          connect(selector);
        }
        selector.select(Math.max(1, nextMs - nowMs()));
        for (SelectionKey key : List.copyOf(selector.keys())) {
          Request request = (Request) key.attachment();
          boolean finished = selector.selectedKeys().remove(key) && advance(key, request);
          if (finished || closed || nowMs() - request.startMs() > TIMEOUT_MS) {
            key.channel().close();
          }
        }
      }
    }
  }

  private void connect(Selector selector) throws IOException {
    turns.retainAll(clients);
    if (turns.isEmpty()) {
      // In a fixed order, round robin could give every client its old server by chance.
      List<Client> shuffled = new ArrayList<>(clients);
      Collections.shuffle(shuffled, random);
      turns.addAll(shuffled);
    }
    Client client = turns.poll();
    // Two concurrent logins of one client could reach different servers.
    if (client == null || (!recorder.isLoggedIn(client) && isWaiting(selector, client))) {
      return;
    }
    SocketChannel channel = SocketChannel.open(StandardProtocolFamily.INET);
    channel.configureBlocking(false);
    try {
      boolean connected = channel.connect(new InetSocketAddress(Site.VIP, 80));
      channel.register(
          selector,
          connected ? SelectionKey.OP_WRITE : SelectionKey.OP_CONNECT,
          new Request(client, nowMs(), ByteBuffer.allocate(1024)));
    } catch (SocketException refused) {
      // The recorder counts the missing response.
      channel.close();
    }
  }

  private static boolean isWaiting(Selector selector, Client client) {
    return selector.keys().stream()
        .anyMatch(key -> ((Request) key.attachment()).client().equals(client));
  }

  /** Returns whether the request has ended. */
  private boolean advance(SelectionKey key, Request request) {
    SocketChannel channel = (SocketChannel) key.channel();
    Client client = request.client();
    try {
      if (!key.isReadable()) {
        if (channel.finishConnect()) {
          // A login also carries the cookie, so that a repeated login cannot change the server.
          String text =
              "GET /%s HTTP/1.0\r\nCookie: SID=%s\r\n\r\n"
                  .formatted(recorder.isLoggedIn(client) ? "" : "login", client.session());
          channel.write(StandardCharsets.US_ASCII.encode(text));
          key.interestOps(SelectionKey.OP_READ);
        }
        return false;
      }
      if (channel.read(request.response()) > 0) {
        return false;
      }
    } catch (IOException refusedOrReset) {
      // The recorder counts the missing response.
      return true;
    }
    Matcher response =
        RESPONSE.matcher(StandardCharsets.US_ASCII.decode(request.response().flip()));
    if (response.matches()) {
      recorder.onResponse(nowMs(), client, response.group(1));
    }
    return true;
  }

  @Override
  public void close() {
    closed = true;
  }
}
