package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.log.internal.ClockOffset;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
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
 * reachability and clock offsets. The probes also report each member's disk flush time. It also
 * carries requests to take over leadership. All messages have a small, bounded size.
 */
public final class RaftPeerProber {
  private static final Logger log = LoggerFactory.getLogger(RaftPeerProber.class);

  public static final String PROBE_SUBJECT = "ssyncd-probe";
  private static final String TAKEOVER_SUBJECT = "ssyncd-lead";
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(1);
  private static final int MAX_CLOCK_READINGS = 5;
  private static final long ACCEPTABLE_READING_MICROS = 50;
  private static final byte[] NONE = new byte[0];

  private final Transport transport;

  private final FlushMonitor flushes;
  private final String self;
  private final Map<String, RaftPeer> peers = new ConcurrentHashMap<>();
  private final DeadlineTimer timer;
  private volatile byte[] statusMessage = NONE;

  /** The time between two probes of a member, or null while the prober is not running. */
  private volatile @Nullable Duration probeInterval;

  /**
   * @param thread the executor that sends the periodic probes
   */
  public RaftPeerProber(
      LogConfig config,
      Transport transport,
      FlushMonitor flushes,
      ScheduledExecutorService thread) {
    this.self = config.member();
    this.transport = transport;
    this.flushes = flushes;
    this.timer = DeadlineTimer.on(thread, this::probeAll);
  }

  /** Replaces the set of members to probe. The local member's name is ignored. */
  public void setMembers(Set<String> names) {
    for (String name : names) {
      if (!name.equals(self)) {
        RaftPeer unused = peers.computeIfAbsent(name, RaftPeer::new);
      }
    }
    peers.keySet().retainAll(names);
  }

  /**
   * Starts sending probes and handling requests from other members.
   *
   * @param interval the time between two probes of the same member
   * @param takeOverLeadership tries to make this member the leader when another member requests it
   */
  public void start(Duration interval, Supplier<CompletableFuture<Void>> takeOverLeadership) {
    transport.registerHandler(PROBE_SUBJECT, this::handleProbe);
    transport.registerHandler(
        TAKEOVER_SUBJECT,
        (from, bytes) -> {
          log.info("{} requested that this member become leader.", from);
          return takeOverLeadership.get().thenApply(done -> NONE);
        });
    probeInterval = interval;
    timer.runWithin(Duration.ZERO);
  }

  public void stop() {
    probeInterval = null;
    transport.unregisterHandler(PROBE_SUBJECT);
    transport.unregisterHandler(TAKEOVER_SUBJECT);
  }

  /** Replaces the status message, and sends it to the other members at once. */
  public void setLocalStatusMessage(byte[] newStatusMessage) {
    statusMessage = newStatusMessage.clone();
    timer.runWithin(Duration.ZERO);
  }

  public byte[] localStatusMessage() {
    return statusMessage.clone();
  }

  /** Returns the remote member with this name, or null if there is none. */
  public @Nullable RaftPeer peer(String name) {
    return peers.get(name);
  }

  public boolean isReachable(String name) {
    RaftPeer peer = peers.get(name);
    return peer != null && peer.isReachable();
  }

  /**
   * Returns the sorted names of the members that this member can reach, but that cannot connect to
   * this member.
   */
  public List<String> membersUnableToReachThisMember() {
    return peers.values().stream()
        .filter(RaftPeer::isOnlyInboundTrafficBlocked)
        .map(peer -> peer.name)
        .sorted()
        .toList();
  }

  /**
   * Asks a member to take over leadership. Completes when that member confirms that it is the
   * leader.
   */
  public CompletableFuture<Void> askMemberToBecomeLeader(String member, Duration timeout) {
    return transport
        .sendRequest(member, TAKEOVER_SUBJECT, NONE, timeout)
        .thenAccept(response -> {});
  }

  private void probeAll() {
    Duration interval = probeInterval;
    if (interval == null) {
      return;
    }
    timer.runWithin(interval);
    for (RaftPeer peer : peers.values()) {
      if (peer.tryStartProbe()) {
        sendProbe(peer);
      }
    }
  }

  private void sendProbe(RaftPeer peer) {
    byte[] sentStatus = statusMessage;
    long flushMicros = TimeUnit.MICROSECONDS.convert(flushes.timers().ownFlush());
    byte[] request = new PeerProbeMessage(monotonicMicros(), flushMicros, 0, sentStatus).encode();
    var unused =
        transport
            .sendRequest(peer.name, PROBE_SUBJECT, request, PROBE_TIMEOUT)
            .whenComplete(
                (bytes, error) -> {
                  onProbeResponse(peer, bytes, error);
                  if (error == null
                      && !Arrays.equals(sentStatus, statusMessage)
                      && peer.tryStartProbe()) {
                    // The status changed while this probe was in flight.
                    sendProbe(peer);
                  }
                });
  }

  private void onProbeResponse(RaftPeer peer, byte @Nullable [] bytes, @Nullable Throwable error) {
    long returned = monotonicMicros();
    peer.clearProbeInFlight();
    if (bytes == null) {
      log.trace("{} did not respond to a probe.", peer.name, error);
      if (transport.isOutdated(peer.name)) {
        // Its own probe can arrive before its release is known.
        peer.discardStatusMessage();
      }
      return;
    }
    try {
      peer.onProbeResponse(PeerProbeMessage.decode(bytes), returned);
    } catch (IllegalArgumentException e) {
      log.warn("Ignoring an invalid probe response from {}: {}.", peer.name, e.getMessage());
    }
  }

  private CompletableFuture<byte[]> handleProbe(String senderName, byte[] encodedProbe) {
    long received = wallClockMicros();
    PeerProbeMessage request = PeerProbeMessage.decode(encodedProbe);
    RaftPeer peer = peers.get(senderName);
    if (peer != null) {
      peer.onProbeRequest(request);
      flushes.recordPeerFlush(
          senderName, Duration.ofNanos(TimeUnit.MICROSECONDS.toNanos(request.receivedMicros())));
      if (!peer.isReachable() && peer.tryStartProbe()) {
        // The member has just started or reconnected, so do not wait for the next periodic probe.
        sendProbe(peer);
      }
    }
    return CompletableFuture.completedFuture(
        new PeerProbeMessage(request.sentMicros(), received, wallClockMicros(), statusMessage)
            .encode());
  }

  /**
   * Returns how far the member's wall clock is ahead of the local one, or null if the member never
   * responded.
   */
  public @Nullable ClockOffset clockOffset(String name) {
    RaftPeer peer = peers.get(name);
    return peer == null ? null : peer.clockOffset(measureWallClockOffsetMicros());
  }

  /**
   * Returns the wall-clock time minus the monotonic time, in microseconds. A thread pause between
   * reading the two clocks would distort the result, so this method tries several times and uses
   * the attempt that took the least time.
   */
  private static long measureWallClockOffsetMicros() {
    long ahead = 0;
    long shortestMicros = Long.MAX_VALUE;
    for (int i = 0; i < MAX_CLOCK_READINGS && shortestMicros > ACCEPTABLE_READING_MICROS; i++) {
      long before = monotonicMicros();
      long wall = wallClockMicros();
      long after = monotonicMicros();
      if (after - before < shortestMicros) {
        shortestMicros = after - before;
        ahead = wall - before - shortestMicros / 2;
      }
    }
    return ahead;
  }

  private static long monotonicMicros() {
    return System.nanoTime() / 1000;
  }

  private static long wallClockMicros() {
    Instant now = Instant.now();
    return now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
  }
}
