package io.ssyncd.log.atomix;

import io.ssyncd.log.ClockOffset;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** What is known of one other member from probes. Thread-safe. */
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

  /** Whether a probe may be sent: one is out at a time. */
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

  /** A request of the peer carries its notice too; it does not make it reachable. */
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

  /** Whether the peer responds to this member's probes, while its own probes do not arrive. */
  synchronized boolean isInboundBlocked() {
    return responses.worksWithout(requests, System.nanoTime());
  }

  /** Whether the peer's probes arrive, while it does not respond to those of this member. */
  synchronized boolean isOutboundBlocked() {
    return requests.worksWithout(responses, System.nanoTime());
  }

  /**
   * @param wallAhead how far our wall clock is ahead of our monotonic one, in microseconds
   */
  synchronized @Nullable ClockOffset clockOffset(long wallAhead) {
    return clock.offset(wallAhead);
  }

  synchronized byte @Nullable [] notice() {
    return notice == null ? null : notice.clone();
  }
}
