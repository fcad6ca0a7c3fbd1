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
 * Notices that new clients come to the tables while the events that should announce them do not
 * come at all: the kernel tells of no packet that a rule drops, of none where no rule uses
 * conntrack, and of nothing where that is switched off. A table that nobody comes to shows nothing.
 * Not thread-safe.
 */
final class SilentConntrack {
  /** So many clients have to come, over so long a time: the first events may be on their way. */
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
   * @param silent whether the tool listens, and has never heard of anybody
   * @param onOff where the kernel says whether it tells of flows: 0 if not
   */
  SilentConntrack(BooleanSupplier silent, SourceHealth health, Path onOff) {
    this.silent = silent;
    this.health = health;
    this.onOff = onOff;
  }

  /** The tables were looked at, and packets of so many new clients had come. */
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
