package io.ssyncd.node.lifecycle;

import io.ssyncd.node.base.MemberContext;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that this member's main thread (the node thread) is stuck, and moves the VIP away.
 *
 * <p>A stuck node thread stops updating the heartbeat file that keepalived checks. The member would
 * still remain the leader, because Raft runs on other threads. A separate watchdog thread therefore
 * runs the leadership policy in its place.
 *
 * <p>The watchdog counts missed heartbeats instead of measuring time, so a pause of the whole
 * process does not count as a stall. Raft's election timeout covers that case.
 */
final class NodeThreadWatchdog {
  private static final Duration INTERVAL = Duration.ofMillis(250);

  /**
   * The node thread counts as stalled only after it has made no progress for at least this many
   * election timeouts. An operator who sets a long election timeout expects long pauses.
   */
  private static final int ELECTION_TIMEOUTS = 3;

  private static final Logger log = LoggerFactory.getLogger(NodeThreadWatchdog.class);

  private final MemberContext context;
  private final NodeComponents parts;
  private final long maxMissed;
  private final AtomicInteger missed = new AtomicInteger();

  /** Only the watchdog thread accesses this field. */
  private boolean stalled;

  NodeThreadWatchdog(NodeComponents parts) {
    this.parts = parts;
    this.context = parts.context;
    Duration timeouts = context.config().log().electionTimeout().multipliedBy(ELECTION_TIMEOUTS);
    this.maxMissed =
        Math.max(context.tuning().minStallTime().dividedBy(INTERVAL), timeouts.dividedBy(INTERVAL));
  }

  void start() {
    if (!context.config().witness()) {
      context.threads().vipPoller().scheduleRepeating(INTERVAL, this::checkForStall);
    }
  }

  /** Call on the node thread, four times a second. */
  void recordNodeThreadHeartbeat() {
    missed.set(0);
    parts.health.beat();
  }

  private void checkForStall() {
    boolean before = stalled;
    stalled = missed.incrementAndGet() > maxMissed;
    if (stalled && !before) {
      log.error(
          "This member's main loop has made no progress for {} ms, so the member is not ready."
              + " Restart it if it does not recover.",
          INTERVAL.toMillis() * maxMissed);
    } else if (before && !stalled) {
      log.info("This member's main loop is running again.");
    }
    if (stalled) {
      parts.reporting.publishStalledStatus();
      parts.leadership.tickWhileStalled();
    }
  }
}
