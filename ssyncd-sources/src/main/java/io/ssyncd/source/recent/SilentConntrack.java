package io.ssyncd.source.recent;

import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns if new clients appear in the xt_recent tables although conntrack never reports a flow. The
 * kernel sends no events for dropped packets, if no rule uses conntrack, or if events are disabled.
 * The check needs client traffic to detect anything. Not thread-safe.
 */
final class SilentConntrack {
  /**
   * The number of new clients that must appear, over at least {@link #NANOS}, before the warning is
   * raised. The first conntrack events may still be in transit.
   */
  static final int CLIENTS = 3;

  static final long NANOS = TimeUnit.SECONDS.toNanos(2);

  static final Path SWITCH = Path.of("/proc/sys/net/netfilter/nf_conntrack_events");

  private static final String CODE = WarningCatalogue.CONNTRACK_SILENT.code();
  private static final Logger log = LoggerFactory.getLogger(SilentConntrack.class);

  private final BooleanSupplier silent;
  private final SourceHealth health;
  private final Path onOff;
  private int clients;
  private long since;

  /**
   * Creates the check.
   *
   * @param silent returns whether conntrack is running but has never reported a flow
   * @param onOff the sysctl file that contains 0 if conntrack events are disabled
   */
  SilentConntrack(BooleanSupplier silent, SourceHealth health, Path onOff) {
    this.silent = silent;
    this.health = health;
    this.onOff = onOff;
  }

  /** Updates the warning after a polling round that found the given number of new clients. */
  void looked(int newClients, long now) {
    if (!silent.getAsBoolean()) {
      clients = 0;
      health.clear(CODE);
    } else if (newClients > 0) {
      since = clients == 0 ? now : since;
      clients = Math.min(CLIENTS, clients + newClients);
      if (isOff()) {
        warn("net.netfilter.nf_conntrack_events is 0");
      } else if (clients == CLIENTS && now - since >= NANOS) {
        warn("no rule on this host uses conntrack, or this host drops the clients' packets");
      }
    }
  }

  private void warn(String why) {
    String text =
        "conntrack reports no new flows, so new clients are detected only by the periodic scan of"
            + " the xt_recent tables. Likely cause: "
            + why
            + ".";
    if (health.warn(CODE, "", text)) {
      log.warn(text);
    }
  }

  private boolean isOff() {
    try {
      return Files.exists(onOff) && Files.readString(onOff).strip().equals("0");
    } catch (IOException e) {
      log.debug("Cannot read {}: {}", onOff, e.toString());
      return false;
    }
  }
}
