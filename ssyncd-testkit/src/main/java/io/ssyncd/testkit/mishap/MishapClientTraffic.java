package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Simulates clients that reach the farms through the VIP, with one connection for each request.
 * Times are readings of {@link System#nanoTime}. There are two kinds of clients:
 *
 * <ul>
 *   <li>A long-lived client ({@link #regularClients}) sends requests continuously.
 *   <li>A temporary client ({@link #newClients}) sends one request when it is created, and further
 *       requests only in {@link #probeClientsAndReturnFirstError}.
 * </ul>
 *
 * <p>Only threads inside the clients' network namespace may submit work to the thread pool, because
 * a new pool thread inherits the namespace of the thread that creates it.
 */
final class MishapClientTraffic implements AutoCloseable {
  static final int REGULAR_CLIENTS_PER_KIND = 30;

  /**
   * The interval between two requests from the long-lived clients of one farm. The clients take
   * turns, so only one of them sends a request per interval.
   */
  private static final long PROBE_MILLIS = 100;

  private static final int CONNECT_TIMEOUT_MILLIS = 900;
  private static final int READ_TIMEOUT_MILLIS = 2000;
  private static final int PARALLEL_REQUESTS = 6;

  /**
   * The maximum number of temporary clients of the xt_recent farm. The clients are spread randomly
   * over four xt_recent tables, one for each backend. This limit keeps each table below the
   * kernel's default capacity of 100 entries.
   */
  private static final int MAX_NEW_RECENT_CLIENTS = 180;

  private static final int NEW_RECENT_CLIENTS_PER_SECOND = 5;

  /**
   * Records that a client reached a different backend than in its previous request.
   *
   * @param previousBackendAssignedNanos the {@link System#nanoTime} at which the client first
   *     reached the previous backend
   */
  record BackendChange(
      FarmKind kind,
      String client,
      boolean longLivedClient,
      long previousBackendAssignedNanos,
      long backendChangedNanos) {}

  private static final class SimulatedClient {
    final FarmKind kind;
    final String address;
    final boolean regular;

    /**
     * Guards {@link #backend} and {@link #assignedAt}. The lock is held during each of this
     * client's requests, so that the responses are recorded in order.
     */
    final ReentrantLock lock = new ReentrantLock();

    volatile @Nullable String backend;
    long assignedAt;

    SimulatedClient(FarmKind kind, String address, boolean regular) {
      this.kind = kind;
      this.address = address;
      this.regular = regular;
    }
  }

  private final NetworkNamespace host;
  private final List<FarmKind> farms;
  private final ExecutorService requests = Executors.newCachedThreadPool();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final AtomicInteger addresses = new AtomicInteger();
  private final List<SimulatedClient> regularClients = new ArrayList<>();
  private final Queue<SimulatedClient> newClients = new ConcurrentLinkedQueue<>();
  private final Queue<BackendChange> moves = new ConcurrentLinkedQueue<>();
  private final List<ScheduledFuture<?>> arrivals = new ArrayList<>();
  private final ServiceInterruptionTracker interruptions;

  MishapClientTraffic(NetworkNamespace host, List<FarmKind> farms) {
    this.host = host;
    this.farms = farms;
    this.interruptions = new ServiceInterruptionTracker(farms);
    for (FarmKind kind : farms) {
      for (int i = 0; i < REGULAR_CLIENTS_PER_KIND; i++) {
        regularClients.add(new SimulatedClient(kind, allocateClientAddress(), true));
      }
    }
  }

  private String allocateClientAddress() {
    return MishapFarms.clientAddress(addresses.getAndIncrement());
  }

  /** Starts the continuous requests of the long-lived clients. */
  void start() throws IOException, InterruptedException {
    for (FarmKind kind : farms) {
      List<SimulatedClient> clients =
          regularClients.stream().filter(each -> each.kind == kind).toList();
      Deque<SimulatedClient> turns = new ArrayDeque<>();
      ScheduledFuture<?> unused =
          scheduleRepeatingClientTask(
              PROBE_MILLIS,
              () -> {
                if (turns.isEmpty()) {
                  turns.addAll(shuffled(clients));
                }
                SimulatedClient client = turns.remove();
                if (!client.lock.isLocked()) {
                  sendRequestInBackground(client);
                }
              });
    }
  }

  /**
   * Returns the clients in random order. In a fixed order, round-robin balancing could assign every
   * lost session its old backend and hide the loss.
   */
  private static List<SimulatedClient> shuffled(List<SimulatedClient> clients) {
    List<SimulatedClient> copy = new ArrayList<>(clients);
    Collections.shuffle(copy);
    return copy;
  }

  private ScheduledFuture<?> scheduleRepeatingClientTask(long intervalMs, Runnable task)
      throws IOException, InterruptedException {
    return host.callInNamespace(
        () -> timer.scheduleWithFixedDelay(task, 0, intervalMs, TimeUnit.MILLISECONDS));
  }

  /**
   * Starts creating temporary clients at the given rate for each farm. The xt_recent farm gets
   * fewer clients, because its tables hold only 100 entries.
   */
  void startCreatingTemporaryClients(int clientsPerSecond)
      throws IOException, InterruptedException {
    for (FarmKind kind : farms) {
      boolean limited = kind == FarmKind.RECENT;
      int rate =
          limited ? Math.min(clientsPerSecond, NEW_RECENT_CLIENTS_PER_SECOND) : clientsPerSecond;
      AtomicInteger count = new AtomicInteger();
      arrivals.add(
          scheduleRepeatingClientTask(
              1000 / rate,
              () -> {
                if (!limited || count.incrementAndGet() <= MAX_NEW_RECENT_CLIENTS) {
                  SimulatedClient client =
                      new SimulatedClient(kind, allocateClientAddress(), false);
                  newClients.add(client);
                  sendRequestInBackground(client);
                }
              }));
    }
  }

  void stopCreatingTemporaryClients() {
    arrivals.forEach(arrival -> arrival.cancel(false));
    arrivals.clear();
  }

  /**
   * Returns how many of the clients created by {@link #startCreatingTemporaryClients} have received
   * a response from a backend.
   */
  long countServedTemporaryClients() {
    return newClients.stream().filter(client -> client.backend != null).count();
  }

  /**
   * Discards the clients created by {@link #startCreatingTemporaryClients} and all recorded backend
   * changes. Returns the addresses of the discarded clients.
   */
  Set<String> discardTemporaryClients() {
    stopCreatingTemporaryClients();
    Set<String> dismissed =
        newClients.stream().map(each -> each.address).collect(Collectors.toSet());
    newClients.clear();
    moves.clear();
    return dismissed;
  }

  /**
   * Sends one request for every long-lived client and for every temporary client that has been
   * served before. A failed request is retried once.
   *
   * @return the first failure message; empty if all clients were served
   */
  Optional<String> probeClientsAndReturnFirstError() throws IOException, InterruptedException {
    List<SimulatedClient> clients = new ArrayList<>(regularClients);
    newClients.stream().filter(client -> client.backend != null).forEach(clients::add);
    Queue<SimulatedClient> pending = new ConcurrentLinkedQueue<>(shuffled(clients));
    Callable<Optional<String>> worker = () -> probeClientsUntilFailure(pending);
    return host.callInNamespace(
        () -> {
          for (Future<Optional<String>> result :
              requests.invokeAll(Collections.nCopies(PARALLEL_REQUESTS, worker))) {
            if (result.get().isPresent()) {
              return result.get();
            }
          }
          return Optional.empty();
        });
  }

  private Optional<String> probeClientsUntilFailure(Queue<SimulatedClient> pending) {
    for (SimulatedClient client = pending.poll(); client != null; client = pending.poll()) {
      Optional<String> failure =
          sendRequest(client).isPresent() ? sendRequest(client) : Optional.empty();
      if (failure.isPresent()) {
        pending.clear();
        return failure;
      }
    }
    return Optional.empty();
  }

  /**
   * Sends the client's request on the thread pool. Failures are ignored here, because the {@link
   * ServiceInterruptionTracker} already detects an outage from the time between successful
   * responses.
   */
  private void sendRequestInBackground(SimulatedClient client) {
    requests.execute(() -> sendRequest(client));
  }

  /**
   * Sends one request for the client. Returns the error message, or empty if the client was served.
   */
  private Optional<String> sendRequest(SimulatedClient client) {
    client.lock.lock();
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(READ_TIMEOUT_MILLIS);
      socket.bind(new InetSocketAddress(client.address, 0));
      socket.connect(
          new InetSocketAddress(MishapFarms.VIP, client.kind.port()), CONNECT_TIMEOUT_MILLIS);
      socket
          .getOutputStream()
          .write(HttpMessages.buildRequest(MishapFarms.TRACKED_PATH, client.address, false));
      recordResponse(client, HttpMessages.readBody(HttpMessages.createReader(socket)));
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(client.kind + ": " + e.getMessage());
    } finally {
      client.lock.unlock();
    }
  }

  /** Returns whether every farm serves a new client on the given host, as a probe would be. */
  boolean areFarmsReachableFrom(NetworkNamespace prober) throws IOException, InterruptedException {
    for (FarmKind kind : farms) {
      String url = "http://" + MishapFarms.VIP + ":" + kind.port() + MishapFarms.TRACKED_PATH;
      String request = "curl --noproxy '*' -fs -m 2 -o /dev/null " + url + " || echo failed";
      if (prober.run("sh", "-c", request).contains("failed")) {
        return false;
      }
    }
    return true;
  }

  private void recordResponse(SimulatedClient client, String backend) {
    long now = System.nanoTime();
    interruptions.recordClientServed(client.kind);
    if (!backend.equals(client.backend)) {
      if (client.backend != null) {
        moves.add(
            new BackendChange(client.kind, client.address, client.regular, client.assignedAt, now));
      }
      client.backend = backend;
      client.assignedAt = now;
    }
  }

  ServiceInterruptionTracker interruptionTracker() {
    return interruptions;
  }

  /**
   * Returns each client's first backend change that matches the filter. Only the changes since the
   * last call of {@link #discardTemporaryClients} are considered.
   */
  List<BackendChange> findBackendChanges(Predicate<BackendChange> filter) {
    Set<String> seen = new HashSet<>();
    return moves.stream().filter(filter).filter(move -> seen.add(move.client())).toList();
  }

  /**
   * Formats the number of backend changes, in total and by farm type, such as {@code 17 {http=12,
   * nft=5}}.
   */
  static String formatBackendChangeCounts(List<BackendChange> moves) {
    Map<FarmKind, Long> byKind =
        moves.stream()
            .collect(
                Collectors.groupingBy(BackendChange::kind, TreeMap::new, Collectors.counting()));
    return moves.isEmpty() ? "0" : moves.size() + " " + byKind;
  }

  @Override
  public void close() {
    timer.shutdownNow();
    requests.shutdownNow();
  }
}
