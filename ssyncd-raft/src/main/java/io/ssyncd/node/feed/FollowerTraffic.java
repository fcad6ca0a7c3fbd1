package io.ssyncd.node.feed;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Detects sustained client traffic on a follower's Pound, and reports whether its sessions reach
 * the leader. Dumps, writes and Pound's expiry sweep every 60 s also cause session events, so only
 * events in {@value #WINDOWS} consecutive windows without a write count. Confined to the node
 * thread, except for {@link #warning}.
 */
public final class FollowerTraffic {
  private static final Duration WINDOW = Duration.ofSeconds(10);
  private static final int WINDOWS = 3;

  private final Duration window;
  private final Map<Feed, Seen> seen = new HashMap<>();
  private long lastLook;
  private volatile @Nullable Warning warning;

  private record Seen(long events, int windows) {}

  public FollowerTraffic() {
    this(WINDOW);
  }

  FollowerTraffic(Duration window) {
    this.window = window;
    this.lastLook = System.nanoTime();
  }

  public @Nullable Warning warning() {
    return warning;
  }

  /** Samples the event counters and updates the warning. Call at least once per sampling window. */
  public void tick(boolean leads, List<LocalFeed> feeds) {
    if (leads) {
      seen.clear();
      warning = null;
      return;
    }
    long now = System.nanoTime();
    if (now - lastLook < window.toNanos()) {
      return;
    }
    lastLook = now;
    TreeSet<String> merged = new TreeSet<>();
    TreeSet<String> lost = new TreeSet<>();
    for (LocalFeed local : feeds) {
      Seen its = local.feed().kind().isProxy() ? look(local) : null;
      if (its != null && its.windows() >= WINDOWS) {
        (local.standby().isForwarding() ? merged : lost).add(local.feed().name());
      }
    }
    warning =
        merged.isEmpty() && lost.isEmpty()
            ? null
            : WarningCatalogue.FOLLOWER_TRAFFIC.with(
                "Clients are using this member's Pound, but another member is the leader."
                    + sentence(merged, "are being forwarded to the leader")
                    + sentence(lost, "are not being replicated")
                    + " Check which host holds the VIP.");
  }

  private static String sentence(TreeSet<String> farms, String fate) {
    return farms.isEmpty() ? "" : " The sessions of " + String.join(", ", farms) + " " + fate + ".";
  }

  private Seen look(LocalFeed local) {
    // A proxy with standby mode is written while it has traffic, so only client events count.
    boolean standby = local.standby().isSupported();
    long events = standby ? local.source().clientChangeCount() : local.source().eventCount();
    Seen before = seen.get(local.feed());
    Seen now = new Seen(events, 0);
    if (before != null
        && events > before.events()
        && (standby || !local.writer().wroteWithin(window))) {
      now = new Seen(events, before.windows() + 1);
    }
    seen.put(local.feed(), now);
    return now;
  }
}
