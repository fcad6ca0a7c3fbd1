package io.ssyncd.node.vip;

import io.ssyncd.log.collect.LastResult;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.ClientPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link KeepalivedVerdict} current. A dump interrupts keepalived, so this class requests
 * only one for each configuration that keepalived loads. One thread polls, and blocks while it
 * waits for a dump. Any thread may read the results.
 */
final class KeepalivedConfigMonitor {
  static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY_PAUSE = Duration.ofHours(1);
  private static final int RETRY_BACKOFF_FACTOR = 4;
  private static final Logger log = LoggerFactory.getLogger(KeepalivedConfigMonitor.class);

  private final NodeConfig.Promotion settings;
  private final VipWatch.HostNetworkState host;
  private final KeepalivedDumpSource source;
  private final Path dataDirectory;
  private final LastResult<Evidence, KeepalivedVerdict> verdicts;
  private Set<String> sockets = Set.of();
  private long requestedNanos;
  private long pauseNanos;
  private @Nullable KeepalivedDump dump;

  /** Whether {@link #dump} was written since keepalived opened {@link #sockets}. */
  private boolean dumpIsCurrent;

  private volatile @Nullable KeepalivedVerdict verdict;
  private volatile @Nullable String uncheckedReason;
  private volatile boolean inStartupDelay;

  private record Evidence(
      KeepalivedDump dump,
      List<HostInterface> interfaces,
      List<ClientPorts> proxies,
      List<String> trackFilePaths) {}

  KeepalivedConfigMonitor(
      NodeConfig.Promotion settings,
      VipWatch.HostNetworkState host,
      KeepalivedDumpSource source,
      Path dataDirectory) {
    this.dataDirectory = dataDirectory;
    this.settings = settings;
    this.host = host;
    this.source = source;
    verdicts =
        new LastResult<>(
            seen ->
                KeepalivedVerdict.of(
                    seen.dump(),
                    settings,
                    seen.interfaces(),
                    seen.proxies(),
                    seen.trackFilePaths()::contains));
  }

  /** Returns null if no dump is available. A stopped keepalived keeps its last verdict. */
  @Nullable KeepalivedVerdict verdict() {
    return verdict;
  }

  /** Returns ready if no dump is available. */
  Readiness readiness() {
    KeepalivedVerdict last = verdict;
    if (last == null) {
      return Readiness.READY;
    }
    return inStartupDelay
        ? last.readiness()
            .worseOf(
                Readiness.unavailable(
                    "keepalived takes no VIP until its vrrp_startup_delay has passed"))
        : last.readiness();
  }

  /** Only the polling thread may call this. */
  List<KeepalivedDump.Instance> allInstances() {
    return dump == null ? List.of() : dump.instances();
  }

  /** Returns the instances that move the VIP, if known. Only the polling thread may call this. */
  List<KeepalivedDump.Instance> vipInstances() {
    KeepalivedVerdict last = verdict;
    return dump == null || last == null
        ? List.of()
        : dump.instances().stream().filter(each -> last.instances().contains(each.name())).toList();
  }

  KeepalivedReport report(boolean running) {
    KeepalivedVerdict last = verdict;
    return last == null
        ? new KeepalivedReport(null, uncheckedReason, running)
        : new KeepalivedReport(
            last.summary(),
            null,
            running,
            null,
            settings.drawsAddress() ? last.lowestPriority() : 0);
  }

  void poll(long nowNanos, List<ClientPorts> proxies) {
    try {
      refreshDumpIfDue(nowNanos);
      inStartupDelay = dump != null && nowNanos - requestedNanos < dump.startupDelay().toNanos();
      // The host's addresses can change while keepalived's configuration does not.
      verdict =
          dump == null
              ? null
              : verdicts.of(new Evidence(dump, host.interfaces(), proxies, trackFilePaths()));
    } catch (IOException e) {
      if (dumpIsCurrent) {
        log.debug("Cannot repeat the check of keepalived. Its last result still applies.", e);
        return;
      }
      String reason = FailureCause.messageOf(e);
      if (!reason.equals(uncheckedReason)) {
        log.info("keepalived's configuration is unchecked: {}.", reason);
      }
      uncheckedReason = reason;
      dump = null;
      verdict = null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void refreshDumpIfDue(long nowNanos) throws IOException, InterruptedException {
    if (!settings.checksKeepalived()) {
      throw new IOException("promotion.check-keepalived is false");
    }
    Set<String> open = source.vrrpSockets();
    if (open.isEmpty()) {
      if (sockets.isEmpty() && !settings.vip().isEmpty()) {
        uncheckedReason = "keepalived does not run in ssyncd's network namespace";
      }
      return;
    }
    if (!open.equals(sockets)) {
      sockets = open;
      dumpIsCurrent = false;
      pauseNanos = 0;
    } else if (dumpIsCurrent || nowNanos - requestedNanos < pauseNanos) {
      return;
    }
    requestedNanos = nowNanos;
    pauseNanos =
        Math.min(
            Math.max(POLL_INTERVAL.toNanos(), pauseNanos * RETRY_BACKOFF_FACTOR),
            MAX_RETRY_PAUSE.toNanos());
    List<Path> shared = sharedDirectories();
    dump = source.requestDump(shared.isEmpty() ? List.of(dataDirectory) : shared);
    log.info("Read the configuration that keepalived has loaded.");
    dumpIsCurrent = true;
    uncheckedReason = null;
  }

  private List<Path> sharedDirectories() {
    return Stream.concat(settings.trackFile().stream(), settings.following().notifyFifo().stream())
        .map(file -> file.toAbsolutePath().resolveSibling(""))
        .toList();
  }

  /** keepalived resolves symbolic links, so the dump can spell the path differently. */
  private List<String> trackFilePaths() {
    if (settings.trackFile().isEmpty()) {
      return List.of();
    }
    Path own = settings.trackFile().get().toAbsolutePath();
    try {
      Path real =
          Files.exists(own)
              ? own.toRealPath()
              : own.resolveSibling("").toRealPath().resolve(own.getFileName());
      return List.of(real.toString(), own.toString());
    } catch (IOException missingDirectory) {
      return List.of(own.toString());
    }
  }
}
