package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.awaitility.Awaitility;

/**
 * Measures how long clients are without service when the serving balancer crashes, and whether they
 * reach their previous backends afterwards. One cluster serves all rounds and both values of {@code
 * cluster.timers}; the crashed balancer returns with an empty Pound before the next round.
 *
 * <p>In the JSON results, {@code withoutServiceMs} is the longest gap between two responses to the
 * clients. {@code allInterruptionsMs} sums all gaps over 100 ms, until the clients have been served
 * for two seconds. These times are measured from the start of the first such gap:
 *
 * <ul>
 *   <li>{@code electedMs}: until a new leader is elected.
 *   <li>{@code writtenMs}: until the new leader has written the sessions to its Pound.
 *   <li>{@code addressMs}: until the new leader holds the VIP and starts to replicate new sessions.
 * </ul>
 *
 * <p>{@code atAnotherBackend} counts the responses from a wrong backend, over all rounds.
 *
 * <p>If the property {@code ssyncd.bench.from} names an earlier release, its rounds replace those
 * with the short timers. Its results are in {@code baseline}.
 */
final class FailoverBenchmark {
  /** The number of successful responses after which the service counts as available. */
  private static final int REQUIRED_RESPONSES = 2 * SimulatedClientTraffic.REQUESTS_PER_SECOND;

  /**
   * The timeout of each client request. It does not lengthen the measured outage, because requests
   * do not wait for each other. It ends before TCP retransmits a lost SYN, at one second.
   */
  private static final Duration CLIENT_TIMEOUT = Duration.ofMillis(900);

  /** A longer gap between two responses counts as an interruption of the service. */
  private static final double MIN_INTERRUPTION_MS = 100;

  private static final double NANOS_PER_MS = 1e6;

  private final Path directory;

  FailoverBenchmark(Path directory) {
    this.directory = directory;
  }

  /** Returns true if no client changed backends. */
  boolean run(int[] sessionCounts, int rounds, ObjectNode out)
      throws IOException, InterruptedException {
    out.put("pound", HttpServingPound.usesRealPound() ? "real" : "stand-in");
    Optional<UnpackedDistribution> baseline = SystemBench.configuredBaseline();
    List<TimerSetting> timers =
        baseline.isPresent() ? List.of(TimerSetting.STANDARD) : List.of(TimerSetting.values());
    long moved = 0;
    for (int size : sessionCounts) {
      moved +=
          measure(
              UnpackedDistribution.currentBuild(), size, timers, rounds, out.withArray("sizes"));
      if (baseline.isPresent()) {
        moved += measure(baseline.get(), size, timers, rounds, out.withArray("baseline"));
      }
    }
    return moved == 0;
  }

  /** Returns the number of responses from a wrong backend. */
  private long measure(
      UnpackedDistribution release,
      int size,
      List<TimerSetting> settings,
      int rounds,
      ArrayNode out)
      throws IOException, InterruptedException {
    System.err.println("bench: failover of " + release.home());
    Path home = directory.resolve("f" + size);
    long totalMoved = 0;
    try (FailoverBenchmarkCluster balancers = new FailoverBenchmarkCluster(home, size)) {
      balancers.install(release);
      balancers.startAndAwaitFailoverReadiness();
      for (TimerSetting timers : settings) {
        if (timers != TimerSetting.STANDARD) {
          balancers.restartDaemonsWith(timers);
        }
        BenchmarkResults results = new BenchmarkResults();
        long moved = 0;
        for (int round = 1; round <= rounds; round++) {
          System.err.printf(
              "bench: %d sessions, %s timers, round %d%n", size, timers.configValue(), round);
          moved += measureOneFailover(balancers, results);
        }
        ObjectNode each = out.addObject();
        each.put("sessions", size);
        each.put("timers", timers.configValue());
        each.put("atAnotherBackend", moved);
        results.writeToJson(each);
        totalMoved += moved;
      }
    }
    SystemBench.deleteRecursively(home);
    return totalMoved;
  }

  private static long measureOneFailover(
      FailoverBenchmarkCluster balancers, BenchmarkResults results)
      throws IOException, InterruptedException {
    balancers.rebootCrashedBalancer();
    balancers.awaitFailoverReadiness();
    try (SimulatedClientTraffic clients = balancers.startClients(CLIENT_TIMEOUT)) {
      awaitClientsServedSince(clients, Instant.now());
      TestClusterMember serving = balancers.awaitServingBalancer();
      Instant crashTime = Instant.now();
      balancers.crash(serving);
      // Status requests would take CPU time from the failover, so wait for the clients first.
      awaitClientsServedSince(clients, Instant.now());
      JsonNode change = balancers.awaitFailoverReport();
      List<SimulatedClientTraffic.Response> responses = clients.responses();
      Instant last = recordLongestOutage(responses, crashTime, results);
      double electedMs = millisBetween(last, Instant.parse(change.path("at").asText()));
      results.add("electedMs", electedMs);
      results.add("writtenMs", electedMs + change.path("verifiedMs").asDouble());
      results.add("addressMs", electedMs + change.path("ingestingMs").asDouble());
      return responses.stream().filter(response -> !response.fromExpectedBackend()).count();
    }
  }

  static void awaitClientsServedSince(SimulatedClientTraffic clients, Instant since) {
    Awaitility.await("clients are served")
        .atMost(DaemonCluster.TIMEOUT)
        .until(() -> clients.countResponsesSince(since) >= REQUIRED_RESPONSES);
  }

  /**
   * Adds the outage duration to {@code results}. The outage is the longest gap between two
   * consecutive responses to the clients, ignoring gaps that ended before the crash.
   *
   * @return the time of the last response before the first interruption
   */
  private static Instant recordLongestOutage(
      List<SimulatedClientTraffic.Response> responses,
      Instant crashTime,
      BenchmarkResults results) {
    Instant began = crashTime;
    double longest = 0;
    double total = 0;
    for (int i = 1; i < responses.size(); i++) {
      Instant last = responses.get(i - 1).completedAt();
      Instant next = responses.get(i).completedAt();
      double gap = next.isAfter(crashTime) ? millisBetween(last, next) : 0;
      longest = Math.max(longest, gap);
      if (gap > MIN_INTERRUPTION_MS) {
        began = total == 0 ? last : began;
        total += gap;
      }
    }
    results.add("withoutServiceMs", longest);
    results.add("allInterruptionsMs", total);
    return began;
  }

  private static double millisBetween(Instant from, Instant to) {
    return Duration.between(from, to).toNanos() / NANOS_PER_MS;
  }
}
