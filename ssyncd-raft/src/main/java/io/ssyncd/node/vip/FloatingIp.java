package io.ssyncd.node.vip;

import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vrrp.MasterMarker;
import io.ssyncd.node.warning.VipWarning;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Observes {@code ssyncd-floating-ip}, which keepalived runs to move the VIP through a provider's
 * API. That script rewrites a state file at least once a second.
 *
 * <p>A <em>static</em> floating IP is configured on every balancer, or on none, so its presence
 * says nothing. keepalived then adds the {@link MasterMarker} to its MASTER, and that address is
 * the VIP for everything except probes.
 *
 * <p>One thread calls {@link #poll}; any thread may call the other methods.
 */
public final class FloatingIp {
  /** Allows for a reload of keepalived and for a busy host. */
  private static final long MAX_STATE_AGE_SECONDS = 10;

  /** Captures the uptime, the state, the time limit and the last call's exit code. */
  private static final Pattern STATE =
      Pattern.compile("(\\d{1,18}) (backup|moving|moved|failed) (\\d{1,6}) (\\d{1,3}) .*");

  private static final Logger log = LoggerFactory.getLogger(FloatingIp.class);

  /**
   * The progress of the move to this host.
   *
   * @param limitMs the time limit of one call of the API; 0 if keepalived runs no such script
   * @param pending whether the move has neither succeeded nor failed since this host became MASTER
   * @param failure why the calls fail; empty if they do not
   */
  public record Move(long limitMs, boolean pending, String failure) {
    public static final Move NONE = new Move(0, false, "");

    public boolean hasSucceeded() {
      return limitMs > 0 && !pending && failure.isEmpty();
    }
  }

  private final MemberRuntime runtime;
  private final KeepalivedFiles files;
  private final @Nullable Path stateFile;
  private final boolean isStatic;
  private final GracePeriod slowMove = new GracePeriod(Duration.ofSeconds(5));
  private volatile Move move = Move.NONE;
  private volatile @Nullable Warning warning;

  FloatingIp(MemberRuntime runtime, KeepalivedFiles files, NodeConfig config) {
    this.runtime = runtime;
    this.files = files;
    this.stateFile =
        HeartbeatFile.fromConfig(runtime, files, config)
            .map(heartbeat -> heartbeat.sibling(".move"))
            .orElse(null);
    this.isStatic = isStatic(config.promotion().vip());
  }

  /** Returns whether {@code promotion.floating-ip} has put the marker in the place of the VIPs. */
  static boolean isStatic(List<InetAddress> vips) {
    return vips.equals(List.of(MasterMarker.ADDRESS));
  }

  /** The result is meaningful only while this host holds the VIP. */
  public Move move() {
    return move;
  }

  void poll(boolean holdsVip) {
    if (stateFile == null) {
      return;
    }
    try {
      move = parse(files.readLines(stateFile), runtime.uptime().toSeconds(), isStatic);
    } catch (IOException e) {
      log.debug("Cannot read {}.", stateFile, e);
      move = new Move(0, false, "the daemon cannot read " + stateFile);
    }
    boolean isSlow = slowMove.update(holdsVip && move.pending(), runtime.nanoTime());
    String cause = isSlow ? "its script has yet to succeed" : move.failure();
    warning =
        !holdsVip || cause.isEmpty()
            ? null
            : VipWarning.VIP_MOVE_FAILED.createWarning(
                "keepalived is MASTER, but the floating IP may not lead to this host, because "
                    + cause
                    + ". Clients may reach another host, or none.");
  }

  static Move parse(List<String> lines, long uptimeSeconds, boolean isStatic) {
    Matcher state = STATE.matcher(lines.isEmpty() ? "" : lines.get(0));
    if (!state.matches()
        || Math.abs(uptimeSeconds - Long.parseLong(state.group(1))) > MAX_STATE_AGE_SECONDS) {
      return isStatic
          ? new Move(0, false, "keepalived does not run ssyncd-floating-ip")
          : Move.NONE;
    }
    long limit = Long.parseLong(state.group(3));
    String failure =
        switch (state.group(4)) {
          // These are the exit codes of timeout(1).
          case "124", "137" -> "its script did not finish within " + limit + " s";
          default -> "its script exited with " + state.group(4);
        };
    return switch (state.group(2)) {
      case "moved" -> new Move(limit * 1_000, false, "");
      case "failed" -> new Move(limit * 1_000, false, failure);
      default -> new Move(limit * 1_000, true, "");
    };
  }

  @Nullable Warning warning() {
    return warning;
  }
}
