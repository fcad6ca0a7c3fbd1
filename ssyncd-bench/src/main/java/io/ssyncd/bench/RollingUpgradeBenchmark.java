package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/**
 * Measures the effect of a rolling upgrade of three balancers on clients. The standbys are upgraded
 * first, then one of them is rolled back and upgraded again, and the serving balancer is upgraded
 * last.
 */
final class RollingUpgradeBenchmark {
  /** The timeout of each client request. A browser would wait longer than this. */
  private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(10);

  private final Path directory;
  private final UnpackedDistribution from;

  RollingUpgradeBenchmark(Path directory, UnpackedDistribution from) {
    this.directory = directory;
    this.from = from;
  }

  /** Returns true if no request failed and no client changed backends. */
  boolean run(int sessions, ObjectNode out) throws IOException, InterruptedException {
    UnpackedDistribution to = UnpackedDistribution.currentBuild();
    try (FailoverBenchmarkCluster balancers =
        new FailoverBenchmarkCluster(directory, sessions).useSsyncdVersion(from)) {
      TestClusterMember serving = balancers.startAndAwaitFailoverReadiness();
      List<TestClusterMember> standbys = balancers.standbys();
      try (SimulatedClientTraffic clients = balancers.startClients(CLIENT_TIMEOUT)) {
        Instant began = Instant.now();
        balancers.restartWithSsyncdVersion(standbys.get(0), to);
        balancers.restartWithSsyncdVersion(standbys.get(1), to);
        balancers.restartWithSsyncdVersion(standbys.get(0), from);
        balancers.restartWithSsyncdVersion(standbys.get(0), to);
        balancers.restartWithSsyncdVersion(serving, to);
        FailoverBenchmark.awaitClientsServedSince(clients, Instant.now());
        long moved =
            clients.responses().stream()
                .filter(response -> !response.fromExpectedBackend())
                .count();
        out.put("pound", HttpServingPound.usesRealPound() ? "real" : "stand-in");
        out.put("sessions", sessions);
        out.put("seconds", Duration.between(began, Instant.now()).toSeconds());
        out.put("answered", clients.responses().size());
        out.put("failed", clients.failedRequestDescriptions().size());
        out.put("atAnotherBackend", moved);
        clients.failedRequestDescriptions().forEach(System.err::println);
        return clients.failedRequestDescriptions().isEmpty() && moved == 0;
      }
    }
  }
}
