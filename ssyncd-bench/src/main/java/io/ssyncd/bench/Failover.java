package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.awaitility.Awaitility;

/**
 * Measures how long clients are without service when the serving balancer crashes, and whether they
 * reach their previous backends afterwards.
 */
final class Failover {
  /** The number of successful responses after which the service counts as available. */
  private static final int SERVED = 150;

  /**
   * The client timeout is short, so that a gap between responses measures the outage and not a
   * waiting client.
   */
  private static final Duration PATIENCE = Duration.ofMillis(250);

  private static final double NANOS_PER_MS = 1e6;

  private final Path directory;

  Failover(Path directory) {
    this.directory = directory;
  }

  /** Runs the benchmark for each number of sessions. Returns true if no client changed backends. */
  boolean run(int[] sizes, int rounds, ObjectNode out) throws IOException, InterruptedException {
    out.put("pound", ServingPound.real() ? "real" : "stand-in");
    long elsewhere = 0;
    for (int size : sizes) {
      Rounds results = new Rounds();
      long moved = 0;
      for (int round = 1; round <= rounds; round++) {
        System.err.println("bench: " + size + " sessions, round " + round);
        moved += round(directory.resolve("f" + size + "-" + round), size, results);
      }
      ObjectNode each = out.withArray("sizes").addObject();
      each.put("sessions", size);
      each.put("atAnotherBackend", moved);
      results.write(each);
      elsewhere += moved;
    }
    return elsewhere == 0;
  }

  private static long round(Path directory, int sessions, Rounds results)
      throws IOException, InterruptedException {
    try (FailoverCluster balancers = new FailoverCluster(directory, sessions)) {
      Member serving = balancers.start();
      try (FailoverClients clients = balancers.clients(PATIENCE)) {
        awaitServed(clients, Instant.now());
        Instant death = Instant.now();
        balancers.die(serving);
        JsonNode change = balancers.awaitNext();
        awaitServed(clients, Instant.now());
        List<FailoverClients.Answer> answers = clients.answers();
        Instant last = silence(answers, death, results);
        Instant elected = Instant.parse(change.path("at").asText());
        results.add("electedMs", ms(last, elected));
        results.add("writtenMs", ms(last, elected) + change.path("verifiedMs").asDouble());
        results.add("addressMs", ms(last, elected) + change.path("ingestingMs").asDouble());
        return answers.stream().filter(answer -> !answer.own()).count();
      }
    }
  }

  static void awaitServed(FailoverClients clients, Instant since) {
    Awaitility.await("clients are served")
        .atMost(Cluster.PATIENCE)
        .until(() -> clients.since(since) >= SERVED);
  }

  /**
   * Records the longest gap between two responses that ends after the crash. Returns the time at
   * which the gap began.
   */
  private static Instant silence(
      List<FailoverClients.Answer> answers, Instant death, Rounds results) {
    Instant began = death;
    double longest = 0;
    for (int i = 1; i < answers.size(); i++) {
      Instant last = answers.get(i - 1).at();
      Instant next = answers.get(i).at();
      if (next.isAfter(death) && ms(last, next) > longest) {
        longest = ms(last, next);
        began = last;
      }
    }
    results.add("withoutServiceMs", longest);
    return began;
  }

  private static double ms(Instant from, Instant to) {
    return Duration.between(from, to).toNanos() / NANOS_PER_MS;
  }
}
