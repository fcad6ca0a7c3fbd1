package io.ssyncd.sink.nft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.sink.nft.NftBackendSets.ValidBackends;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a standby unready while it lacks a backend that replicated elements refer to and that the
 * leader has. The standby's request lists the backends that it lacks, one {@code MAP: BACKEND} per
 * line. The response repeats the lines of those that the leader has. Thread-safe.
 */
final class NftBackendComparison {
  /** Health checkers and rollouts change a backend on the balancers at slightly different times. */
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(3);

  /** Keeps a request within the size limit for requests between members. */
  private static final int MAX_BACKENDS_PER_REQUEST = 500;

  private static final Logger log = LoggerFactory.getLogger(NftBackendComparison.class);

  private volatile @Nullable PeerEndpoints peers;
  private volatile Set<String> usable = Set.of();

  // The following fields are guarded by this object's monitor.
  private final Map<String, GracePeriod> graceByBackend = new HashMap<>();
  private final Set<String> overdue = new TreeSet<>();
  private boolean requestInFlight;

  void setPeers(PeerEndpoints peers) {
    this.peers = peers;
  }

  /** Updates the local backends, and asks the leader about the missing ones. Call periodically. */
  void poll(Map<MapShape, ValidBackends> backendsByMap, TableView table) {
    Set<String> present = new HashSet<>();
    Set<String> missing = new TreeSet<>();
    backendsByMap.forEach(
        (map, valid) -> {
          valid.values().forEach(value -> present.add(describe(map, value)));
          table.countsByTarget(new Scope(Kind.NFT, map.name())).keySet().stream()
              .flatMap(template -> NftEntry.of(template).stream())
              .filter(entry -> entry.dataType().equals(map.data()))
              .map(entry -> map.data().swapMarks(entry.data()))
              .filter(value -> !valid.accepts(value))
              .forEach(value -> missing.add(describe(map, value)));
        });
    usable = present;
    PeerEndpoints cluster = peers;
    if (cluster != null) {
      askLeader(cluster, cluster.isLeader() ? Set.of() : missing);
    }
  }

  private synchronized void askLeader(PeerEndpoints cluster, Set<String> missing) {
    graceByBackend.keySet().retainAll(missing);
    overdue.retainAll(missing);
    // During an election the last result stands, because it affects the choice of the next leader.
    String leader = cluster.leader();
    if (leader != null && !missing.isEmpty() && !requestInFlight) {
      List<String> lines = missing.stream().limit(MAX_BACKENDS_PER_REQUEST).toList();
      var response = cluster.request(leader, String.join("\n", lines).getBytes(UTF_8));
      requestInFlight = true;
      var unused = response.whenComplete((bytes, error) -> onResponse(leader, bytes, error));
    }
  }

  private synchronized void onResponse(
      String leader, byte @Nullable [] response, @Nullable Throwable error) {
    requestInFlight = false;
    if (response == null) {
      log.debug("{} did not report its nftables backends: {}", leader, String.valueOf(error));
      // A timeout does not revoke the last response.
      return;
    }
    List<String> confirmed = decode(response);
    long now = System.nanoTime();
    graceByBackend.keySet().retainAll(confirmed);
    overdue.retainAll(confirmed);
    for (String backend : confirmed) {
      GracePeriod grace =
          graceByBackend.computeIfAbsent(backend, key -> new GracePeriod(GRACE_PERIOD));
      if (grace.update(/* holds= */ true, now)) {
        overdue.add(backend);
      }
    }
  }

  /** Responds to a standby's request. A map whose backends are unknown counts as having none. */
  byte[] respond(byte[] request) {
    return decode(request).stream()
        .filter(usable::contains)
        .collect(Collectors.joining("\n"))
        .getBytes(UTF_8);
  }

  /** Returns the result. A new leader is ready at once, without waiting for the next poll. */
  synchronized Readiness readiness() {
    PeerEndpoints cluster = peers;
    return overdue.isEmpty() || cluster == null || cluster.isLeader()
        ? Readiness.READY
        : Readiness.notReady(
            "clients use backends that the leader has and this member lacks (%s)"
                .formatted(String.join(", ", overdue)));
  }

  private static String describe(MapShape map, Bytes value) {
    return map.name() + ": " + map.data().text(map.data().swapMarks(value));
  }

  private static List<String> decode(byte[] message) {
    return new String(message, UTF_8).lines().toList();
  }
}
