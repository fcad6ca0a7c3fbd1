package io.ssyncd.source.recent;

import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if new clients appear in the xt_recent tables although conntrack never reports a flow. That
 * happens in these cases:
 *
 * <ul>
 *   <li>The clients' packets are dropped.
 *   <li>No firewall rule uses conntrack.
 *   <li>Conntrack events are disabled.
 * </ul>
 *
 * <p>The check needs client traffic to detect anything. Not thread-safe.
 */
final class MissingConntrackEventsCheck {
  /**
   * How many new clients must appear without any conntrack event, over at least {@link
   * #MIN_DURATION_NANOS}, before this check warns. The threshold avoids a false warning while the
   * first events are still in transit.
   */
  static final int MIN_CLIENTS = 3;

  static final long MIN_DURATION_NANOS = TimeUnit.SECONDS.toNanos(2);

  static final Path EVENTS_SYSCTL = Path.of("/proc/sys/net/netfilter/nf_conntrack_events");

  private static final String CODE = KernelWarning.CONNTRACK_SILENT.code();
  private static final Logger log = LoggerFactory.getLogger(MissingConntrackEventsCheck.class);

  private final BooleanSupplier runningWithoutEvents;
  private final SourceHealth health;
  private final Path eventsSysctl;
  private int clients;
  private long firstClientNanos;

  /**
   * @param runningWithoutEvents returns whether conntrack is running but has never reported a flow
   * @param eventsSysctl the sysctl file that contains 0 if conntrack events are disabled
   */
  MissingConntrackEventsCheck(
      BooleanSupplier runningWithoutEvents, SourceHealth health, Path eventsSysctl) {
    this.runningWithoutEvents = runningWithoutEvents;
    this.health = health;
    this.eventsSysctl = eventsSysctl;
  }

  /** Updates the warning after a polling round that found the given number of new clients. */
  void onScanComplete(int newClientCount, long nowNanos) {
    if (!runningWithoutEvents.getAsBoolean()) {
      clients = 0;
      health.clear(CODE);
    } else if (newClientCount > 0) {
      firstClientNanos = clients == 0 ? nowNanos : firstClientNanos;
      clients = Math.min(MIN_CLIENTS, clients + newClientCount);
      if (areConntrackEventsDisabledBySysctl()) {
        warnAboutMissingEvents("net.netfilter.nf_conntrack_events is 0");
      } else if (clients == MIN_CLIENTS && nowNanos - firstClientNanos >= MIN_DURATION_NANOS) {
        warnAboutMissingEvents(
            "no rule on this host uses conntrack, or this host drops the clients' packets");
      }
    }
  }

  private void warnAboutMissingEvents(String reason) {
    String text =
        "conntrack reports no new flows, so new clients are detected only by the periodic scan of"
            + " the xt_recent tables. Likely cause: "
            + reason
            + ".";
    health.warn(CODE, "", text);
  }

  private boolean areConntrackEventsDisabledBySysctl() {
    try {
      return Files.exists(eventsSysctl) && Files.readString(eventsSysctl).strip().equals("0");
    } catch (IOException e) {
      log.debug("Cannot read {}: {}", eventsSysctl, e.toString());
      return false;
    }
  }
}
