package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.atomix.base.OneWayReachabilityTracker;
import io.ssyncd.log.internal.ClockOffset;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The reachability, clock offset and status message of one remote member, as learned from probes.
 * Thread-safe.
 */
public final class RaftPeer {
  final String name;

  private final ClockSamples clock = new ClockSamples();
  private final OneWayReachabilityTracker responses = new OneWayReachabilityTracker();
  private final OneWayReachabilityTracker requests = new OneWayReachabilityTracker();
  private byte @Nullable [] statusMessage;
  private boolean probeInFlight;

  RaftPeer(String name) {
    this.name = name;
  }

  /**
   * Marks a probe as in flight. Returns false if another probe to this peer is already in flight.
   */
  synchronized boolean tryStartProbe() {
    boolean allowed = !probeInFlight;
    probeInFlight = true;
    return allowed;
  }

  synchronized void clearProbeInFlight() {
    probeInFlight = false;
  }

  synchronized void onProbeResponse(PeerProbeMessage response, long responseReceivedMicros) {
    clock.add(
        response.sentMicros(),
        response.receivedMicros(),
        response.respondedMicros(),
        responseReceivedMicros);
    responses.recordSuccess(System.nanoTime());
    statusMessage = response.statusMessage();
  }

  /**
   * Records that a probe request arrived from the peer, and stores the status message in it. This
   * does not mark the peer as reachable; only a response to this member's own probe does.
   */
  synchronized void onProbeRequest(PeerProbeMessage request) {
    requests.recordSuccess(System.nanoTime());
    statusMessage = request.statusMessage();
  }

  synchronized void discardStatusMessage() {
    statusMessage = null;
  }

  synchronized boolean isReachable() {
    return responses.hasRecentSuccessfulProbe(System.nanoTime());
  }

  public synchronized @Nullable Duration timeSinceLastResponse() {
    return responses.timeSinceLastSuccess(System.nanoTime());
  }

  /**
   * Returns whether only the direction from the peer to this member is blocked: the peer responds
   * to this member's probes, but its own probes do not arrive.
   */
  synchronized boolean isOnlyInboundTrafficBlocked() {
    return responses.isLinkOneWay(requests, System.nanoTime());
  }

  /**
   * Returns whether only the direction from this member to the peer is blocked: the peer's probes
   * arrive, but this member's probes get no response.
   */
  public synchronized boolean isOnlyOutboundTrafficBlocked() {
    return requests.isLinkOneWay(responses, System.nanoTime());
  }

  /**
   * Returns the offset of the peer's wall clock, or null without a sample.
   *
   * @param wallMinusMonotonicMicros the local wall-clock time minus the local monotonic time, in
   *     microseconds
   */
  synchronized @Nullable ClockOffset clockOffset(long wallMinusMonotonicMicros) {
    return clock.estimateOffset(wallMinusMonotonicMicros);
  }

  public synchronized byte @Nullable [] statusMessage() {
    return statusMessage == null ? null : statusMessage.clone();
  }
}
