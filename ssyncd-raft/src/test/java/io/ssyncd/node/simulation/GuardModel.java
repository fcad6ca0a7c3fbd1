package io.ssyncd.node.simulation;

import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.vip.TrackFile;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Models {@code ssyncd-alive guard} for a VIP that follows the leader, from one boot of a host. It
 * talks to the daemon through the same files. {@code GuardTest} tests the script itself. Times are
 * hundredths of a second of uptime, as in the script.
 */
final class GuardModel {
  private static final long HEARTBEAT_LIMIT = 175;
  private static final long LIMIT_WITHOUT_PROCESS = 60;
  private static final long GRACE_PERIOD = 90;
  private static final long BOOT_TIME = 3_000;
  private static final long FAILURE_LIMIT = 400;
  private static final long RECOVERY_TIME = 3_000;
  private static final long NEVER = Long.MAX_VALUE / 2;

  private final Site site;
  private final Host host;
  private final SimulatedRuntime process;
  private final RunDirectory files;
  private final Path heartbeatFile;
  private final Path stoppedFile;
  private final Path stateFile;
  private final Path watchFile;
  private final File maintenanceFile;
  private boolean hasRun;
  private long silentSince = NEVER;
  private long downUntil = -NEVER;
  private long booted = -NEVER;
  private long failingSince = NEVER;
  private long lastBid = -NEVER;
  private boolean hasSeenResponse;

  GuardModel(Site site, Host host) {
    this.site = site;
    this.host = host;
    this.files = host.files();
    this.heartbeatFile = Path.of(host.trackFile + ".alive");
    this.stoppedFile = Path.of(host.trackFile + ".stopped");
    this.stateFile = Path.of(host.trackFile + ".guard");
    this.watchFile = Path.of(host.trackFile + ".watch");
    this.maintenanceFile = host.dataDirectory.resolve("out-of-service").toFile();
    this.process = site.simulator.newProcess(host.name);
    process.after(Duration.ofMillis(site.random().nextInt(1_000)), this::run);
  }

  void stop() {
    process.kill();
  }

  private void run() {
    process.after(Duration.ofSeconds(1), this::run);
    long now = process.uptime().toMillis() / 10;
    Long beat = files.readNumber(heartbeatFile);
    long limit = host.process == null ? LIMIT_WITHOUT_PROCESS : HEARTBEAT_LIMIT;
    boolean daemonWorks = beat != null && now - beat < limit;
    boolean failedRecently = now - downUntil <= RECOVERY_TIME;
    if (!failedRecently) {
      silentSince = NEVER;
    }
    if (!hasRun && !daemonWorks && !host.holdsVip) {
      silentSince = now;
      booted = now;
    } else if (!daemonWorks
        || failedRecently
        || host.holdsVip
        || !hasSeenResponse
        || files.exists(watchFile)) {
      boolean responds = !host.holdsVip && vipResponds();
      silentSince = host.holdsVip ? 0 : responds ? NEVER : Math.min(silentSince, now);
      hasSeenResponse = !host.holdsVip && (hasSeenResponse || responds);
      failingSince = hasSeenResponse && !responds ? Math.min(failingSince, now) : NEVER;
      booted = daemonWorks || responds ? -NEVER : booted;
    } else {
      failingSince = NEVER;
    }
    hasRun = true;
    if (host.node != null ? host.node.isOutOfService() : maintenanceFile.exists()) {
      publish(TrackFile.FORCE_FAULT);
    } else if (!daemonWorks) {
      downUntil = now;
      publish(valueWithoutDaemon(now));
    }
    String finding = now - failingSince >= FAILURE_LIMIT ? " vip-fails" : " -";
    files.writeLines(
        stateFile, List.of(now + finding, Site.VIP, "80", host.dataDirectory.toString(), ""));
  }

  private int valueWithoutDaemon(long now) {
    if (host.holdsVip) {
      return now - lastBid < 400
          ? TrackFile.OUTBIDDING + 12
          : host.trackValue == TrackFile.LAST_RESORT || now - booted < BOOT_TIME
              ? TrackFile.BEHIND
              : TrackFile.HOLDER_WITHOUT_DAEMON;
    }
    if (now - failingSince >= FAILURE_LIMIT + 200) {
      lastBid = now;
      return TrackFile.OUTBIDDING;
    }
    boolean daemonIsStarting =
        now - booted < BOOT_TIME
            && host.process != null
            && host.trackValue == TrackFile.FORCE_FAULT;
    return now - silentSince >= GRACE_PERIOD && !daemonIsStarting
        ? TrackFile.LAST_RESORT
        : TrackFile.FORCE_FAULT;
  }

  private boolean vipResponds() {
    return site.hosts.stream()
        .anyMatch(other -> other.holdsVip && other.proxyRuns && site.sharesSegment(host, other));
  }

  /** Does what the systemd unit does whenever the daemon exits. */
  void copyStoppedValue() {
    Long value = files.readNumber(stoppedFile);
    if (value != null) {
      publish(value.intValue());
    }
  }

  private void publish(int value) {
    if (value != host.trackValue) {
      files.replace(host.trackFile, value);
      if (files.exists(stoppedFile)) {
        files.replace(stoppedFile, value);
      }
    }
  }
}
