package io.ssyncd.testkit.site;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.FutureTask;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The clients of an {@link UpstreamSite}. New clients arrive continuously, and each returns once. A
 * fixed group of established clients keeps returning. Thread-safe.
 */
final class UpstreamClients implements AutoCloseable {
  private static final int ESTABLISHED = 30;
  private static final long PAUSE_MS = 30;

  /** Long enough for a busy host to replicate the entry, and shorter than a daemon's restart. */
  private static final long RETURN_MS = 1_000;

  private static final int TIMEOUT_MS = 10_000;
  private static final Pattern RESPONSE =
      Pattern.compile("(?s)HTTP/1\\.. 200 .*\r\n\r\n(\\S+) 10\\.0\\.0\\.(\\d)");

  /** What the clients have seen since {@link #begin}. */
  record Result(
      int requests, int failed, int movedNew, int movedEstablished, Set<String> balancers) {}

  private record Client(String cookie, String server, long arrivedMs) {}

  private final FutureTask<Void> task = new FutureTask<>(this::run);
  private final Random random = new Random(1);
  private final List<Client> established = new ArrayList<>();
  private final Deque<Client> returning = new ArrayDeque<>();
  private final Set<String> balancers = new TreeSet<>();
  private boolean running;
  private volatile boolean closed;
  private int sessions;
  private int requests;
  private int failed;
  private int movedNew;
  private int movedEstablished;

  void start(NetworkNamespace namespace) throws IOException, InterruptedException {
    // A thread inherits the network namespace of the thread that starts it.
    namespace.callInNamespace(
        () -> {
          Thread thread = new Thread(task, "clients");
          thread.setDaemon(true);
          thread.start();
          return thread;
        });
  }

  /** Starts the traffic with new clients, and waits until the established ones have logged in. */
  void begin() throws IOException, InterruptedException {
    synchronized (this) {
      established.clear();
      returning.clear();
      requests = 0;
      failed = 0;
      movedNew = 0;
      movedEstablished = 0;
      running = true;
    }
    Site.await("the first clients have returned", this::areEstablished);
  }

  private synchronized boolean areEstablished() {
    return established.size() == ESTABLISHED;
  }

  /** Waits for further requests, and returns the balancers that served them. */
  Set<String> awaitRequests(int count) throws IOException, InterruptedException {
    int before;
    synchronized (this) {
      balancers.clear();
      before = requests;
    }
    Site.await("the clients have sent their requests", () -> result().requests() >= before + count);
    return result().balancers();
  }

  synchronized Result end() {
    running = false;
    return result();
  }

  private synchronized Result result() {
    return new Result(requests, failed, movedNew, movedEstablished, Set.copyOf(balancers));
  }

  private @Nullable Void run() throws InterruptedException {
    while (!closed) {
      step();
      Thread.sleep(PAUSE_MS);
    }
    return null;
  }

  private synchronized void step() {
    if (!running) {
      return;
    }
    String cookie = "c" + ++sessions;
    String server = request(cookie);
    if (server != null) {
      returning.add(new Client(cookie, server, Traffic.nowMs()));
    }
    while (!returning.isEmpty() && Traffic.nowMs() - returning.element().arrivedMs() >= RETURN_MS) {
      Client client = returning.remove();
      if (hasMoved(client)) {
        movedNew++;
      } else if (established.size() < ESTABLISHED) {
        established.add(client);
      }
    }
    if (!established.isEmpty() && hasMoved(established.get(random.nextInt(established.size())))) {
      movedEstablished++;
    }
    // In a fixed order, round robin could give every client its old balancer and server.
    if (random.nextBoolean()) {
      String unused = request("c" + ++sessions);
    }
  }

  private boolean hasMoved(Client client) {
    String server = request(client.cookie());
    return server != null && !server.equals(client.server());
  }

  /** Returns the server, or null after a failure. Many source addresses avoid the rate limit. */
  private @Nullable String request(String cookie) {
    requests++;
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(TIMEOUT_MS);
      socket.bind(new InetSocketAddress("10.1.0." + (100 + requests % 150), 0));
      socket.connect(new InetSocketAddress(UpstreamSite.ADDRESS, 80), TIMEOUT_MS);
      String text = "GET / HTTP/1.0\r\nCookie: SID=" + cookie + "\r\n\r\n";
      socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
      byte[] bytes = socket.getInputStream().readAllBytes();
      Matcher response = RESPONSE.matcher(new String(bytes, StandardCharsets.US_ASCII));
      if (response.matches()) {
        balancers.add("lb" + response.group(2));
        return response.group(1);
      }
      failed++;
    } catch (IOException refusedOrReset) {
      failed++;
    }
    return null;
  }

  @Override
  public void close() {
    closed = true;
  }
}
