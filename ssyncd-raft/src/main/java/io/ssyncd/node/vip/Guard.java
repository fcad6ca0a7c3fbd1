package io.ssyncd.node.vip;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.VipWarning;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Observes the guard, {@code ssyncd-alive guard}, which keepalived runs once a second to write the
 * track file while the daemon does not work. Each run rewrites a state file of four lines: the
 * uptime and the guard's timers, the VIP, the data directory, and a program that it lacks.
 *
 * <p>One thread calls {@link #poll}; any thread may call the other methods.
 */
final class Guard {
  /** Where leadership follows the VIP, the guard allows for this weight of the daemon's process. */
  static final int PROCESS_WEIGHT = -24;

  /** In hundredths of a second. It allows for a restart of keepalived and for a busy host. */
  private static final long MAX_STATE_AGE = 1_000;

  private static final Logger log = LoggerFactory.getLogger(Guard.class);

  private final NodeConfig.Promotion promotion;
  private final Path dataDirectory;
  private final Path stateFile;
  private final Path heartbeatFile;
  private volatile boolean running;
  private volatile @Nullable String problem;

  Guard(NodeConfig.Promotion promotion, Path dataDirectory, HeartbeatFile heartbeat) {
    this.promotion = promotion;
    this.dataDirectory = dataDirectory.toAbsolutePath().normalize();
    this.stateFile = heartbeat.sibling(".guard");
    this.heartbeatFile = heartbeat.sibling(".alive");
  }

  /** Returns whether the guard has run recently, and watches one of this member's VIPs. */
  boolean isRunning() {
    return running;
  }

  void poll() {
    List<String> state = readCurrentState();
    running = !state.isEmpty() && isVip(state.get(1));
    if (state.isEmpty()) {
      problem = "keepalived does not run the guard, so the site can go down while no daemon works";
    } else if (!running) {
      problem =
          "The guard's URL does not name an address of promotion.vip, so this host loses the VIP"
              + " when its daemon stops";
    } else if (!isDataDirectory(state.get(2))) {
      problem = "The guard does not name data-dir, so it ignores maintenance mode";
    } else if (!state.get(3).isEmpty()) {
      problem =
          "The guard lacks curl or ip, so a standby without a daemon can take the VIP from a"
              + " working holder";
    } else {
      problem = null;
    }
  }

  /** Returns the lines of the state file, or none if it is missing, invalid or outdated. */
  private List<String> readCurrentState() {
    try {
      List<String> lines =
          Files.isRegularFile(stateFile) ? Files.readAllLines(stateFile) : List.of();
      if (lines.size() >= 4) {
        long age =
            HeartbeatFile.readUptimeCentiseconds() - Long.parseLong(lines.get(0).split(" ", 2)[0]);
        return age >= 0 && age < MAX_STATE_AGE ? lines : List.of();
      }
    } catch (IOException | NumberFormatException e) {
      log.debug("Cannot read {}.", stateFile, e);
    }
    return List.of();
  }

  private boolean isVip(String address) {
    List<InetAddress> vips = promotion.vip();
    try {
      // An IPv6 address has several spellings. The brackets rule out a DNS lookup.
      return address.contains(":")
          ? vips.contains(InetAddress.getByName("[" + address + "]"))
          : vips.stream().anyMatch(vip -> vip.getHostAddress().equals(address));
    } catch (UnknownHostException e) {
      log.debug("The guard's address is invalid.", e);
      return false;
    }
  }

  private boolean isDataDirectory(String path) {
    // Comparing the files themselves could block the heartbeat on a hung data disk.
    return path.replaceFirst("/+$", "").equals(dataDirectory.toString());
  }

  /** Returns a notice with the lines to change, or null if the guard runs as it should. */
  @Nullable Warning notice(boolean keepalivedNeedsDaemon) {
    String found = problem;
    if (found == null && keepalivedNeedsDaemon) {
      found = "keepalived runs the guard, but still gives up the VIP when the process ssyncd exits";
    }
    if (found == null) {
      return null;
    }
    List<InetAddress> vips = promotion.vip();
    String host =
        vips.isEmpty()
            ? "VIP"
            : vips.get(0) instanceof Inet6Address
                ? "[" + vips.get(0).getHostAddress() + "]"
                : vips.get(0).getHostAddress();
    boolean ownFile = promotion.trackFile().isEmpty();
    Path trackFile = promotion.trackFile().orElse(stateFile.resolveSibling("priority"));
    return VipWarning.KEEPALIVED_UNGUARDED.createWarning(
        found
            + ". "
            + (vips.isEmpty() ? "Set promotion.vip. " : "")
            + "Install curl, iproute2 and the current /etc/keepalived/ssyncd-alive. In vrrp_script"
            + " ssyncd_alive, set 'script \"/etc/keepalived/ssyncd-alive guard "
            + trackFile
            + " http://"
            + host
            + ":80/ "
            + dataDirectory
            + (ownFile ? " " + heartbeatFile : "")
            + "\"', with a port for clients in the URL, 'timeout 3' and 'weight -60'. "
            + (ownFile
                ? "Add track_file ssyncd_guard from the example. Give ssyncd_runs 'weight -24', and"
                    + " the proxy's checks 'weight -253'."
                : "Remove ssyncd_runs from the instance's track_process, but keep its definition"
                    + " until keepalived restarts. With HAProxy, copy vrrp_script haproxy_works"
                    + " from vip-follows-leader-no-pound.conf, and list it in track_script.")
            + " Use priorities from 100 to 154 that are less than 12 apart. The files are in"
            + " /usr/share/doc/ssyncd/deploy/keepalived.");
  }
}
