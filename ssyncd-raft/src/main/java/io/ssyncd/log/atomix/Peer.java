package io.ssyncd.log.atomix;

import io.ssyncd.log.ClockOffset;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The reachability, clock offset and status message of one remote member, as learned from probes.
 * Thread-safe.
 */
final class Peer {
  final String name;

  private final ClockSamples clock = new ClockSamples();
  private final Contacts responses = new Contacts();
  private final Contacts requests = new Contacts();
  private byte @Nullable [] notice;
  private boolean asking;

  Peer(String name) {
    this.name = name;
  }

  /**
   * Marks a probe as in flight. Returns false if another probe to this peer is already in flight.
   */
  synchronized boolean beginAsking() {
    boolean may = !asking;
    asking = true;
    return may;
  }

  synchronized void endAsking() {
    asking = false;
  }

  synchronized void answered(Probe answer, long returned) {
    clock.add(answer.sent(), answer.received(), answer.answered(), returned);
    responses.add(System.nanoTime());
    notice = answer.notice();
  }

  /**
   * Records a probe from the peer and its status message. Only responses, not requests, make the
   * peer count as reachable.
   */
  synchronized void asked(Probe request) {
    requests.add(System.nanoTime());
    notice = request.notice();
  }

  synchronized boolean isReachable() {
    return responses.isCurrent(System.nanoTime());
  }

  synchronized @Nullable Duration sinceLastResponse() {
    return responses.sinceLast(System.nanoTime());
  }

  /**
   * Returns whether the peer responds to this member's probes, while the peer's own probes do not
   * arrive.
   */
  synchronized boolean isInboundBlocked() {
    return responses.worksWithout(requests, System.nanoTime());
  }

  /**
   * Returns whether the peer's probes arrive, while the peer does not respond to this member's
   * probes.
   */
  synchronized boolean isOutboundBlocked() {
    return requests.worksWithout(responses, System.nanoTime());
  }

  /**
   * Returns the offset of the peer's wall clock, or null without a sample.
   *
   * @param wallAhead the local wall-clock time minus the local monotonic time, in microseconds
   */
  synchronized @Nullable ClockOffset clockOffset(long wallAhead) {
    return clock.offset(wallAhead);
  }

  synchronized byte @Nullable [] notice() {
    return notice == null ? null : notice.clone();
  }
}
