package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Distribution;
import io.ssyncd.testkit.Member;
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
final class Upgrade {
  /** The timeout of each client request. It is stricter than that of a browser. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private final Path directory;
  private final Distribution from;

  Upgrade(Path directory, Distribution from) {
    this.directory = directory;
    this.from = from;
  }

  /** Runs the upgrade. Returns true if no request failed and no client changed backends. */
  boolean run(int sessions, ObjectNode out) throws IOException, InterruptedException {
    Distribution to = Distribution.built();
    try (FailoverCluster balancers = new FailoverCluster(directory, sessions).of(from)) {
      Member serving = balancers.start();
      List<Member> standbys = balancers.standbys();
      try (FailoverClients clients = balancers.clients(PATIENCE)) {
        Instant began = Instant.now();
        balancers.exchange(standbys.get(0), to);
        balancers.exchange(standbys.get(1), to);
        balancers.exchange(standbys.get(0), from);
        balancers.exchange(standbys.get(0), to);
        balancers.exchange(serving, to);
        Failover.awaitServed(clients, Instant.now());
        long moved = clients.answers().stream().filter(answer -> !answer.own()).count();
        out.put("pound", ServingPound.real() ? "real" : "stand-in");
        out.put("sessions", sessions);
        out.put("seconds", Duration.between(began, Instant.now()).toSeconds());
        out.put("answered", clients.answers().size());
        out.put("failed", clients.failures().size());
        out.put("atAnotherBackend", moved);
        clients.failures().forEach(System.err::println);
        return clients.failures().isEmpty() && moved == 0;
      }
    }
  }
}
