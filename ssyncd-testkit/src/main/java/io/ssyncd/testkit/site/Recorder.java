package io.ssyncd.testkit.site;

import io.ssyncd.testkit.site.Verdict.Observation;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Turns one site's responses and VIP holders into figures. Times are monotonic. Thread-safe. */
final class Recorder {
  /** A longer time between two responses is an outage. */
  private static final long OUTAGE_MS = 200;

  /** The hosts run their checks up to a second apart, so a failover can have a second move. */
  private static final long SETTLE_MS = 1_000;

  /**
   * @param late whether the client logs in while daemons are down
   */
  record Client(String session, boolean late) {}

  private record Response(String server, long atMs) {}

  private final Consumer<String> log;
  private final Map<Client, Response> lastResponses = new HashMap<>();
  private final Set<Client> moved = new HashSet<>();
  private final Set<Integer> newHolders = new HashSet<>();
  private Set<Integer> holders = Set.of();
  private long lastResponseMs;
  private long steadySinceMs;
  private long overlapSinceMs;
  private long downMs;
  private long longestGapMs;
  private long twoHoldersMs;

  Recorder(long nowMs, Consumer<String> log) {
    this.log = log;
    lastResponseMs = nowMs;
    steadySinceMs = nowMs;
  }

  synchronized void onResponse(long nowMs, Client client, String server) {
    endGap(nowMs);
    Response previous = lastResponses.put(client, new Response(server, nowMs));
    if (previous != null && !previous.server().equals(server)) {
      if (moved.isEmpty()) {
        log.accept("first moved client: " + client.session() + " to " + server);
      }
      moved.add(client);
    }
  }

  private void endGap(long nowMs) {
    long gapMs = nowMs - lastResponseMs;
    lastResponseMs = nowMs;
    longestGapMs = Math.max(longestGapMs, gapMs);
    if (gapMs > OUTAGE_MS) {
      downMs += gapMs;
      steadySinceMs = nowMs;
      log.accept("no response for the last " + gapMs + " ms");
    }
  }

  synchronized void onHolders(long nowMs, Set<Integer> current) {
    if (holders.size() > 1) {
      twoHoldersMs = Math.max(twoHoldersMs, nowMs - overlapSinceMs);
    } else {
      overlapSinceMs = nowMs;
    }
    if (!current.equals(holders)) {
      current.stream().filter(host -> !holders.contains(host)).forEach(newHolders::add);
      holders = Set.copyOf(current);
      steadySinceMs = nowMs;
      log.accept("VIP on " + current.stream().sorted().map(host -> "lb" + (host + 1)).toList());
    }
  }

  synchronized Set<Integer> holders() {
    return holders;
  }

  synchronized boolean isLoggedIn(Client client) {
    return lastResponses.containsKey(client);
  }

  /**
   * Returns whether a single holder has served all clients since the given time and the last
   * outage.
   */
  synchronized boolean hasServed(List<Client> clients, long sinceMs) {
    long startMs = Math.max(sinceMs, steadySinceMs + SETTLE_MS);
    return holders.size() == 1
        && clients.stream()
            .map(lastResponses::get)
            .allMatch(last -> last != null && last.atMs() > startMs);
  }

  /** Returns the figures since the previous call, including an outage that still lasts. */
  synchronized Observation finishStep(long nowMs) {
    endGap(nowMs);
    int lost = (int) moved.stream().filter(Client::late).count();
    Observation seen =
        new Observation(
            downMs, longestGapMs, twoHoldersMs, moved.size() - lost, lost, Set.copyOf(newHolders));
    downMs = 0;
    longestGapMs = 0;
    twoHoldersMs = 0;
    moved.clear();
    newHolders.clear();
    return seen;
  }
}
