package io.ssyncd.log.atomix;

import io.ssyncd.log.ClockOffset;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.net.Transport;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes the other members outside the Raft log, to exchange status messages and measure
 * reachability and clock offsets. It also carries requests to take over leadership. All messages
 * have a small, bounded size.
 */
final class Peers {
  private static final Logger log = LoggerFactory.getLogger(Peers.class);

  private static final String PROBE = "ssyncd-probe";
  private static final String LEAD = "ssyncd-lead";
  private static final Duration ANSWER = Duration.ofSeconds(1);
  private static final int LOOKS = 5;
  private static final long NARROW_MICROS = 50;
  private static final byte[] NONE = new byte[0];

  private final Transport transport;
  private final ScheduledExecutorService thread;
  private final String self;
  private final Map<String, Peer> peers = new ConcurrentHashMap<>();
  private volatile byte[] notice = NONE;

  /**
   * @param thread the executor that sends the periodic probes
   */
  Peers(LogConfig config, Transport transport, ScheduledExecutorService thread) {
    this.self = config.member();
    this.transport = transport;
    this.thread = thread;
  }

  /** Replaces the set of members to probe. The local member's name is ignored. */
  void members(Set<String> names) {
    for (String name : names) {
      if (!name.equals(self)) {
        Peer unused = peers.computeIfAbsent(name, Peer::new);
      }
    }
    peers.keySet().retainAll(names);
  }

  /**
   * Starts sending probes and handling requests from other members.
   *
   * @param interval the time between two probes of the same member
   * @param lead tries to make this member the leader when another member requests it
   */
  void start(Duration interval, Supplier<CompletableFuture<Void>> lead) {
    transport.handle(PROBE, this::answer);
    transport.handle(
        LEAD,
        (from, bytes) -> {
          log.info("{} requested that this member become leader.", from);
          return lead.get().thenApply(done -> NONE);
        });
    var unused =
        thread.scheduleWithFixedDelay(
            this::probeAll, 0, interval.toMillis(), TimeUnit.MILLISECONDS);
  }

  void stop() {
    transport.unhandle(PROBE);
    transport.unhandle(LEAD);
  }

  void publish(byte[] newNotice) {
    notice = newNotice.clone();
  }

  byte[] ownNotice() {
    return notice.clone();
  }

  /** Returns the remote member with this name, or null if there is none. */
  @Nullable Peer peer(String name) {
    return peers.get(name);
  }

  boolean reachable(String name) {
    Peer peer = peers.get(name);
    return peer != null && peer.isReachable();
  }

  /**
   * Returns the sorted names of the members that this member can reach, but that cannot connect to
   * this member.
   */
  List<String> inboundBlocked() {
    return peers.values().stream()
        .filter(Peer::isInboundBlocked)
        .map(peer -> peer.name)
        .sorted()
        .toList();
  }

  /**
   * Asks a member to take over leadership. Completes when that member confirms that it is the
   * leader.
   */
  CompletableFuture<Void> askToLead(String member, Duration timeout) {
    return transport.ask(member, LEAD, NONE, timeout).thenAccept(answer -> {});
  }

  private void probeAll() {
    for (Peer peer : peers.values()) {
      if (peer.beginAsking()) {
        probe(peer);
      }
    }
  }

  private void probe(Peer peer) {
    byte[] request = new Probe(steadyMicros(), 0, 0, notice).encode();
    var unused =
        transport
            .ask(peer.name, PROBE, request, ANSWER)
            .whenComplete((bytes, error) -> onAnswer(peer, bytes, error));
  }

  private void onAnswer(Peer peer, byte @Nullable [] bytes, @Nullable Throwable error) {
    long returned = steadyMicros();
    peer.endAsking();
    if (bytes == null) {
      log.trace("{} did not respond to a probe.", peer.name, error);
      return;
    }
    try {
      peer.answered(Probe.decode(bytes), returned);
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an invalid probe response from {}: {}.", peer.name, e.getMessage());
    }
  }

  private CompletableFuture<byte[]> answer(String from, byte[] bytes) {
    long received = wallMicros();
    Probe request = Probe.decode(bytes);
    Peer peer = peers.get(from);
    if (peer != null) {
      peer.asked(request);
    }
    return CompletableFuture.completedFuture(
        new Probe(request.sent(), received, wallMicros(), notice).encode());
  }

  /**
   * Returns how far the member's wall clock is ahead of the local one, or null if the member never
   * responded.
   */
  @Nullable ClockOffset clockOffset(String name) {
    Peer peer = peers.get(name);
    return peer == null ? null : peer.clockOffset(wallAheadMicros());
  }

  /**
   * Returns the wall-clock time minus the monotonic time. The fastest of several readings is used,
   * because a thread pause between reading the two clocks would distort the result.
   */
  private static long wallAheadMicros() {
    long ahead = 0;
    long narrowest = Long.MAX_VALUE;
    for (int i = 0; i < LOOKS && narrowest > NARROW_MICROS; i++) {
      long before = steadyMicros();
      long wall = wallMicros();
      long after = steadyMicros();
      if (after - before < narrowest) {
        narrowest = after - before;
        ahead = wall - before - narrowest / 2;
      }
    }
    return ahead;
  }

  private static long steadyMicros() {
    return System.nanoTime() / 1000;
  }

  private static long wallMicros() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
  }
}
