package io.ssyncd.node.simulation;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.vip.TrackFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Models {@code ssyncd-alive guard} for a VIP that follows the leader, from one boot of a host. It
 * talks to the daemon through the real files. {@code GuardTest} tests the script itself. Times are
 * hundredths of a second of uptime, as in the script.
 */
final class GuardModel {
  private static final long HEARTBEAT_LIMIT = 175;
  private static final long LIMIT_WITHOUT_PROCESS = 60;
  private static final long GRACE_PERIOD = 1_200;
  private static final long BOOT_GRACE_PERIOD = 3_000;
  private static final long RECOVERY_TIME = 3_000;
  private static final long NEVER = Long.MAX_VALUE / 2;

  private final Site site;
  private final Host host;
  private final SimulatedRuntime process;
  private boolean hasRun;
  private long silentSince = NEVER;
  private long downUntil = -NEVER;

  GuardModel(Site site, Host host) {
    this.site = site;
    this.host = host;
    this.process = site.simulator.newProcess(host.name);
    process.after(Duration.ofMillis(site.random().nextInt(1_000)), this::run);
  }

  void stop() {
    process.kill();
  }

  private void run() {
    process.after(Duration.ofSeconds(1), this::run);
    long now = process.uptime().toMillis() / 10;
    Long beat = read(file(".alive"));
    long limit = host.process == null ? LIMIT_WITHOUT_PROCESS : HEARTBEAT_LIMIT;
    boolean daemonWorks = beat != null && now - beat < limit;
    boolean failedRecently = now - downUntil <= RECOVERY_TIME;
    if (!failedRecently) {
      silentSince = NEVER;
    }
    if (!hasRun && !daemonWorks && !host.holdsVip) {
      silentSince = now + BOOT_GRACE_PERIOD - GRACE_PERIOD;
    } else if (!daemonWorks || failedRecently) {
      silentSince = host.holdsVip ? 0 : vipResponds() ? NEVER : Math.min(silentSince, now);
    }
    hasRun = true;
    if (Files.exists(host.dataDirectory.resolve("out-of-service"))) {
      publish(TrackFile.FORCE_FAULT);
    } else if (!daemonWorks) {
      downUntil = now;
      publish(valueWithoutDaemon(now));
    }
    write(file(".guard"), now + " - - -\n" + Site.VIP + "\n80\n" + host.dataDirectory + "\n\n");
  }

  private int valueWithoutDaemon(long now) {
    if (host.holdsVip) {
      return host.trackValue == TrackFile.LAST_RESORT
          ? TrackFile.BEHIND
          : TrackFile.HOLDER_WITHOUT_DAEMON;
    }
    return now - silentSince >= GRACE_PERIOD ? TrackFile.LAST_RESORT : TrackFile.FORCE_FAULT;
  }

  private boolean vipResponds() {
    return site.hosts.stream()
        .anyMatch(other -> other.holdsVip && other.proxyRuns && site.sharesSegment(host, other));
  }

  /** Does what the systemd unit does whenever the daemon exits. */
  void copyStoppedValue() {
    Long value = read(file(".stopped"));
    if (value != null) {
      publish(value.intValue());
    }
  }

  /** Does what keepalived does when inotify reports a change of the track file. */
  void rereadTrackFile() {
    Long value = read(host.trackFile);
    host.setTrackValue(value == null ? host.trackValue : value.intValue());
  }

  private void publish(int value) {
    if (value != host.trackValue) {
      String line = "%-4d\n".formatted(value);
      write(host.trackFile, line);
      if (Files.exists(file(".stopped"))) {
        write(file(".stopped"), line);
      }
      host.setTrackValue(value);
    }
  }

  private Path file(String suffix) {
    return host.trackFile.resolveSibling(host.trackFile.getFileName() + suffix);
  }

  private static @Nullable Long read(Path file) {
    try {
      return Long.valueOf(Files.readString(file).strip());
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static void write(Path file, String text) {
    try {
      Files.writeString(file, text, CREATE, WRITE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
