package io.ssyncd.bench;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundHttpClient;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * Simulates clients with existing sessions. Every 5 ms by default, a random client opens a new
 * connection and sends one request.
 */
final class SimulatedClientTraffic implements AutoCloseable {
  static final int REQUESTS_PER_SECOND = Integer.getInteger("ssyncd.bench.rate", 200);

  private final InetSocketAddress at;
  private final Farm.SimulatedService service;
  private final int count;
  private final int timeoutMs;
  private final Random random = new Random(1);
  private final ConcurrentLinkedQueue<Response> receivedResponses = new ConcurrentLinkedQueue<>();
  private final ConcurrentLinkedQueue<String> failures = new ConcurrentLinkedQueue<>();
  private final ExecutorService requestPool = Executors.newCachedThreadPool();
  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();

  /**
   * A successful HTTP response.
   *
   * @param fromExpectedBackend whether the response came from the backend of the client's session
   */
  record Response(Instant completedAt, boolean fromExpectedBackend) {}

  /**
   * Creates the simulated clients and starts sending their requests.
   *
   * @param from the network namespace in which the clients run
   * @param at the address to which the clients connect
   * @param count the number of clients, each of which already has a sticky session
   * @param timeout the connect and read timeout of each request
   */
  SimulatedClientTraffic(
      NetworkNamespace from,
      InetSocketAddress at,
      Farm.SimulatedService service,
      int count,
      Duration timeout)
      throws IOException, InterruptedException {
    this.at = at;
    this.service = service;
    this.count = count;
    this.timeoutMs = (int) timeout.toMillis();
    // Start the scheduler from inside the clients' network namespace, because a thread inherits the
    // namespace of its creator.
    ScheduledFuture<?> unused =
        from.callInNamespace(
            () ->
                scheduler.scheduleAtFixedRate(
                    this::submitRequestFromRandomClient,
                    0,
                    TimeUnit.SECONDS.toNanos(1) / REQUESTS_PER_SECOND,
                    TimeUnit.NANOSECONDS));
  }

  private void submitRequestFromRandomClient() {
    int client = random.nextInt(count);
    requestPool.execute(() -> sendRequest(client));
  }

  private void sendRequest(int client) {
    try {
      byte[] cookie =
          FailoverBenchmarkCluster.sessionCookie(client).getBytes(StandardCharsets.US_ASCII);
      String response =
          PoundHttpClient.sendRequestAndReadResponse(
              at, service, service.listenerScopedUrlPrefix(0), cookie, timeoutMs);
      String status = response.lines().findFirst().orElse("nothing");
      if (status.contains(" 200 ")) {
        String expectedBackend =
            FarmConfigChangeTestCase.backendAddressAndPort(
                FailoverBenchmarkCluster.assignedBackend(service, client));
        receivedResponses.add(
            new Response(Instant.now(), response.endsWith("\r\n\r\n" + expectedBackend)));
      } else {
        failures.add(Instant.now() + " " + status);
      }
    } catch (IOException e) {
      failures.add(Instant.now() + " " + e);
    }
  }

  long countResponsesSince(Instant time) {
    return receivedResponses.stream()
        .filter(response -> response.completedAt().isAfter(time))
        .count();
  }

  List<String> failedRequestDescriptions() {
    return List.copyOf(failures);
  }

  /** Returns all successful responses so far, in order of arrival. */
  List<Response> responses() {
    List<Response> sorted = new ArrayList<>(receivedResponses);
    sorted.sort(Comparator.comparing(Response::completedAt));
    return sorted;
  }

  @Override
  public void close() {
    scheduler.shutdownNow();
    requestPool.shutdownNow();
  }
}
