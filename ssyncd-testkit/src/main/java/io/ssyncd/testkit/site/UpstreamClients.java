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
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The clients of an {@link UpstreamSite}. New clients arrive continuously and return, and a fixed
 * group of established clients keeps returning. Thread-safe.
 *
 * <p>A client that overtakes its entry moves without any fault. On a busy host, an entry can take
 * over a second, above all while the leader changes. A new client therefore returns only after its
 * entry has reached the balancers whose daemons are in service, and that delay is measured
 * separately. A move then shows that a balancer served without its daemon, or before the daemon had
 * caught up.
 */
final class UpstreamClients implements AutoCloseable {
  private static final int ESTABLISHED = 30;
  private static final long PAUSE_MS = 30;

  /** Counts from the entry's replication, and is shorter than a daemon's restart. */
  private static final long RETURN_MS = 1_000;

  /** The clients of about ten seconds, which includes those that a restarted daemon has missed. */
  private static final int RECENT = 300;

  /** A client does not wait longer for its entry. */
  static final long MAX_DELAY_MS = 5_000;

  private static final long LOGGED_DELAY_MS = 300;

  private static final int TIMEOUT_MS = 10_000;
  private static final Pattern RESPONSE =
      Pattern.compile("(?s)HTTP/1\\.. 200 .*\r\n\r\n(\\S+) 10\\.0\\.0\\.(\\d)");

  /** What the clients have seen since {@link #begin}. */
  record Result(
      int requests,
      int failed,
      int movedNew,
      int movedEstablished,
      long longestDelayMs,
      Set<String> balancers) {}

  /** One request of a client, and who served it. */
  private record Visit(String cookie, String server, String balancer, long atMs) {}

  private record Replicated(Visit first, long atMs) {}

  private final BiFunction<String, String, List<Machine>> awaitingEntry;
  private final Consumer<String> log;
  private final FutureTask<Void> task = new FutureTask<>(this::run);
  private final Random random = new Random(1);
  private final List<Visit> established = new ArrayList<>();
  private final Deque<Visit> replicating = new ArrayDeque<>();
  private final Deque<Replicated> returning = new ArrayDeque<>();
  private final List<Visit> recent = new ArrayList<>();
  private final Set<String> balancers = new TreeSet<>();
  private boolean running;
  private volatile boolean closed;
  private int sessions;
  private int requests;
  private int failed;
  private int movedNew;
  private int movedEstablished;
  private long longestDelayMs;

  /**
   * @param awaitingEntry given a cookie and its first balancer, returns the balancers to wait for
   */
  UpstreamClients(BiFunction<String, String, List<Machine>> awaitingEntry, Consumer<String> log) {
    this.awaitingEntry = awaitingEntry;
    this.log = log;
  }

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
      replicating.clear();
      returning.clear();
      recent.clear();
      requests = 0;
      failed = 0;
      movedNew = 0;
      movedEstablished = 0;
      longestDelayMs = 0;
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
    return new Result(
        requests, failed, movedNew, movedEstablished, longestDelayMs, Set.copyOf(balancers));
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
    noteReplicatedEntries();
    Visit arrival = request("c" + ++sessions);
    if (arrival != null) {
      replicating.add(arrival);
    }
    while (!returning.isEmpty() && Traffic.nowMs() - returning.element().atMs() >= RETURN_MS) {
      Visit first = returning.remove().first();
      if (hasMoved(first)) {
        movedNew++;
      } else {
        (established.size() < ESTABLISHED ? established : recent).add(first);
      }
    }
    if (!established.isEmpty() && hasMoved(established.get(random.nextInt(established.size())))) {
      movedEstablished++;
    }
    // In a fixed order, round robin could give every client its old balancer and server.
    if (random.nextBoolean()) {
      Visit unused = request("c" + ++sessions);
    }
    if (recent.size() > RECENT && hasMoved(recent.remove(random.nextInt(recent.size())))) {
      movedNew++;
    }
  }

  private void noteReplicatedEntries() {
    while (!replicating.isEmpty()) {
      Visit first = replicating.element();
      long ageMs = Traffic.nowMs() - first.atMs();
      List<Machine> lacking = awaitingEntry.apply(first.cookie(), first.balancer());
      if (!lacking.isEmpty()) {
        longestDelayMs = Math.max(longestDelayMs, ageMs);
        if (ageMs >= LOGGED_DELAY_MS) {
          log.accept(
              "the entry of %s from %s has not reached %s after %d ms"
                  .formatted(first.cookie(), first.balancer(), lacking, ageMs));
        }
        if (ageMs < MAX_DELAY_MS) {
          return;
        }
      }
      returning.add(new Replicated(replicating.remove(), Traffic.nowMs()));
    }
  }

  private boolean hasMoved(Visit first) {
    Visit next = request(first.cookie());
    if (next == null || next.server().equals(first.server())) {
      return false;
    }
    log.accept(
        "the client %s moves from %s on %s to %s on %s, %d ms after its first request"
            .formatted(
                first.cookie(),
                first.server(),
                first.balancer(),
                next.server(),
                next.balancer(),
                next.atMs() - first.atMs()));
    return true;
  }

  /** Returns null after a failure. Many source addresses avoid the rate limit. */
  private @Nullable Visit request(String cookie) {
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
        Visit visit =
            new Visit(cookie, response.group(1), "lb" + response.group(2), Traffic.nowMs());
        balancers.add(visit.balancer());
        return visit;
      }
      log.accept("the request of " + cookie + " receives no valid response");
    } catch (IOException e) {
      log.accept("the request of " + cookie + " fails: " + e);
    }
    failed++;
    return null;
  }

  @Override
  public void close() {
    closed = true;
  }
}
