package io.ssyncd.node.simulation;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.SimulatedNodes;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.runtime.SimulatedRuntime;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.vip.VipWatch;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** One machine with its daemon, proxy and disk. An action that does not apply now does nothing. */
final class Host implements VipWatch.HostNetworkState {
  final int index;
  final String name;
  final String address;
  final boolean witness;
  final Path dataDirectory;
  final Path trackFile = Path.of("/run/ssyncd/ready");
  final ProxyKind.Proxy proxy;
  LogModel.Disk disk = new LogModel.Disk();
  boolean powered;
  boolean proxyRuns;
  long proxyChangedNanos;

  /** The end of the log on this disk when the proxy started; 0 if the disk was wiped since. */
  long lastIndexAtProxyStart;

  long standbySinceNanos;
  boolean ranAsStandby;

  /** Whether Raft's messages reach this host, but no status message or wall-clock offset. */
  boolean missesStatusMessages;

  /** The types of this host's requests and messages that are lost. */
  final Set<MemberRequest> lostRequests = EnumSet.noneOf(MemberRequest.class);

  boolean holdsVip;
  boolean hasStrayVip;
  int trackValue;

  /** The daemon's process and its log; null while no daemon runs. */
  @Nullable SimulatedRuntime process;

  @Nullable MemberLog log;

  /** Null until the daemon has started, and from the moment when it begins to stop. */
  @Nullable SyncNode node;

  private final Site site;
  private RunDirectory files = new RunDirectory(this);
  private @Nullable GuardModel guard;
  private Duration clockError = Duration.ZERO;
  private boolean restartWhenStopped;
  private int boots;

  /** The clock's error when the daemon last had a leader; null if it never had one. */
  private @Nullable Duration errorWithLeader;

  Host(Site site, int index, boolean witness, Path directory) {
    this.site = site;
    this.index = index;
    this.witness = witness;
    this.name = (witness ? "w" : "lb") + (index + 1);
    this.address = "192.0.2." + (index + 1) + ":7777";
    this.dataDirectory = directory.resolve(name);

    this.proxy = site.proxies.newProxy(site.simulator, name);
  }

  /** Returns whether the daemon's Raft log is open, and its process is not paused. */
  boolean isDaemonActive() {
    return process != null && process.isRunning() && log.isOpen();
  }

  @Override
  public boolean hasAddress(InetAddress vip) {
    return holdsVip || hasStrayVip;
  }

  @Override
  public RunDirectory files() {
    return files;
  }

  void boot() {
    if (powered) {
      return;
    }
    site.trace(name, "boots");
    powered = true;
    boots++;
    if (site.mode.hasTrackFile() && !witness) {
      trackValue = TrackFile.FORCE_FAULT;
      guard = new GuardModel(site, this);
    }

    startProxy();
    site.simulator.after(Duration.ofMillis(site.random().nextInt(3_000)), this::startDaemon);
  }

  void cutPower() {
    if (!powered) {
      return;
    }
    site.trace(name, "loses power");
    powered = false;
    endProcess();
    killProxy();
    if (guard != null) {
      guard.stop();
      guard = null;
    }
    // The commit index is not synced with each entry.
    disk.commitIndex = Math.max(disk.snapshotIndex, disk.commitIndex - site.random().nextInt(20));
    disk.incomplete = true;
    files = new RunDirectory(this);
  }

  void startDaemon() {
    restartWhenStopped = process != null;
    if (!powered || process != null) {
      return;
    }
    site.trace(name, "starts its daemon");
    process = site.simulator.newProcess(name);
    process.stepClock(clockError);
    process.setBootId(boots);

    log = new MemberLog(site, this, process);
    SyncNode starting =
        SimulatedNodes.create(
            process,
            site.configOf(this),
            log,
            witness ? List.of() : proxy.endpoints(process, dataDirectory),
            this);
    process.start(
        "main",
        () -> {
          try {
            starting.start();
          } catch (LogRefusedException e) {
            throw new AssertionError(name + " cannot start: " + e.getMessage(), e);
          }
          node = starting;
        });
  }

  /** Stops the daemon as SIGTERM does. */
  void stopDaemon() {
    SyncNode stopping = node;
    if (stopping == null) {
      return;
    }
    site.trace(name, "stops its daemon");
    node = null;
    restartWhenStopped = false;
    process.start(
        "shutdown",
        () -> {
          stopping.close();
          // The track file's thread may still be writing its last value.
          process.after(
              Duration.ofMillis(10),
              () -> {
                endProcess();
                if (restartWhenStopped) {
                  startDaemon();
                }
              });
        });
  }

  void killDaemon() {
    if (process != null) {
      site.trace(name, "has its daemon killed");
      endProcess();
    }
  }

  private void endProcess() {
    if (process != null) {
      process.kill();
      process = null;
      log = null;
      node = null;
      proxy.onDaemonEnded();
      // This JVM still holds the lock of the old file.
      uncheck(() -> Files.deleteIfExists(dataDirectory.resolve("lock")));
      if (guard != null && powered) {
        guard.copyStoppedValue();
      }
    }
  }

  void setDaemonPaused(boolean paused) {
    if (process != null && process.isRunning() == paused) {
      site.trace(name, paused ? "has its daemon paused" : "has its daemon resumed");
      if (paused) {
        process.pause();
      } else {
        process.resume();
      }
    }
  }

  /** Kills the daemon, and deletes its data directory. */
  void wipe() {
    killDaemon();
    site.trace(name, "is wiped");
    disk = new LogModel.Disk();
    disk.mayVote = false;
    ranAsStandby = false;
    errorWithLeader = null;
    lastIndexAtProxyStart = 0;
    delete(dataDirectory);
    proxy.onDataDirectoryWiped();
  }

  void startProxy() {
    if (powered && !witness && !proxyRuns) {
      site.trace(name, "starts its proxy");
      proxyRuns = true;
      proxyChangedNanos = site.nanos();
      lastIndexAtProxyStart = disk.lastIndex;
      proxy.start();
    }
  }

  void killProxy() {
    if (proxyRuns) {
      site.trace(name, "has its proxy killed");
      proxyRuns = false;
      proxyChangedNanos = site.nanos();
      proxy.kill();
    }
  }

  void reloadProxy() {
    if (proxyRuns) {
      site.trace(name, "reloads its proxy");
      proxy.reload();
    }
  }

  Duration clockError() {
    return clockError;
  }

  void stepClock(Duration step) {
    if (step.isZero()) {
      return;
    }
    site.trace(name, "steps its clock by " + step.toSeconds() + " s");
    clockError = clockError.plus(step);
    if (process != null) {
      process.stepClock(step);
    }
  }

  /** Call at every tick at which the daemon has long had a leader. */
  void onTimeShared() {
    errorWithLeader = clockError;
  }

  /** Returns whether the wall clock tells how much time has passed since {@link #onTimeShared}. */
  boolean hasCorrectClock() {
    return clockError.equals(errorWithLeader);
  }

  void setTrackValue(int value) {
    if (trackValue != value) {
      trackValue = value;
      site.trace(name, "has the track value " + value);
    }
  }

  static void delete(Path tree) {
    uncheck(
        () -> {
          if (Files.exists(tree)) {
            try (Stream<Path> paths = Files.walk(tree)) {
              for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
              }
            }
          }
        });
  }

  private interface FileOperation {
    void run() throws IOException;
  }

  private static void uncheck(FileOperation operation) {
    try {
      operation.run();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public String toString() {
    return name;
  }
}
