package io.ssyncd.testkit.site;

import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.KeepalivedMarkerProcess;
import io.ssyncd.testkit.mishap.Signals;
import io.ssyncd.testkit.site.Scenario.DaemonFault;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Runs a host's daemon as the distribution's systemd unit does, and injects its faults. The unit's
 * sandbox and watchdog are omitted.
 */
final class DaemonUnit {
  /** The exit codes after which the unit does not restart the daemon. */
  private static final Set<Integer> FINAL_EXIT_CODES = Set.of(0, 64, 78, 143);

  private static final long RESTART_DELAY_MS = 1_000;
  private static final int MAX_LOOP_LIFETIME_MS = 5_000;
  private static final int RAFT_PORT = 7777;
  private static final String CONFIG = "/etc/ssyncd/ssyncd.conf";

  final KeepalivedMarkerProcess marker;
  private final Machine host;
  private final UnpackedDistribution distribution;
  private final Consumer<String> log;
  private CompletableFuture<?> supervisor = CompletableFuture.completedFuture(true);
  private volatile CountDownLatch stopRequest = new CountDownLatch(0);
  private volatile @Nullable Process process;
  private volatile @Nullable Random loopLifetimes;
  private volatile @Nullable DaemonFault fault;

  DaemonUnit(Machine host, UnpackedDistribution distribution, Consumer<String> log)
      throws IOException {
    this.host = host;
    this.distribution = distribution;
    this.log = log;
    marker = new KeepalivedMarkerProcess(host.directory);
  }

  /** Returns whether the drill has started the daemon, and has injected no fault. */
  boolean works() {
    return fault == null && stopRequest.getCount() > 0;
  }

  /** A daemon that restarts in a loop can work for a moment. */
  boolean isOutOfService() {
    return !works() && loopLifetimes == null;
  }

  /** Returns the latest process, which may have exited. */
  Process process() {
    return Objects.requireNonNull(process);
  }

  void inject(DaemonFault injected, long seed) {
    fault = injected;
    switch (injected) {
      case STOPPED -> stop(Process::destroy);
      case KILLED -> stop(Machine::kill);
      case HUNG, HUNG_UNTIL_WATCHDOG -> Signals.suspend(Objects.requireNonNull(process).toHandle());
      case RESTART_LOOP -> {
        loopLifetimes = new Random(seed * Scenario.HOSTS + host.index);
        Machine.kill(Objects.requireNonNull(process));
      }
      case DISK_FULL -> host.fillDisk();
      case UNABLE_TO_START -> {
        host.shell("echo '}' >>" + CONFIG);
        stop(Process::destroy);
        start();
      }
    }
  }

  /** Removes any fault, and starts the daemon unless it runs. */
  void repair() {
    loopLifetimes = null;
    if (fault == DaemonFault.HUNG) {
      Signals.resume(Objects.requireNonNull(process).toHandle());
    } else if (fault == DaemonFault.HUNG_UNTIL_WATCHDOG) {
      kill();
    } else if (fault == DaemonFault.DISK_FULL) {
      host.freeDisk();
    } else if (fault == DaemonFault.UNABLE_TO_START) {
      supervisor.join();
      host.shell("sed -i '$d' " + CONFIG);
    }
    fault = null;
    if (supervisor.isDone()) {
      start();
    }
  }

  void awaitListening() throws IOException, InterruptedException {
    Site.await("the daemon listens on " + host, () -> host.listensOn(RAFT_PORT));
  }

  void kill() {
    loopLifetimes = null;
    stop(Machine::kill);
  }

  private void stop(Consumer<Process> signal) {
    synchronized (this) {
      stopRequest.countDown();
      Optional.ofNullable(process).ifPresent(signal);
    }
    supervisor.orTimeout(Site.TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
  }

  private void start() {
    supervisor.join();
    stopRequest = new CountDownLatch(1);
    supervisor = Tasks.start(this::supervise);
  }

  private void supervise() throws IOException, InterruptedException {
    do {
      runCommands("ssyncd.service", "ExecStartPre");
      Process daemon;
      synchronized (this) {
        if (stopRequest.getCount() == 0) {
          return;
        }
        daemon =
            host.start(
                "ssyncd",
                host.enter(
                    "env",
                    "STATE_DIRECTORY=/var/lib/ssyncd",
                    "RUNTIME_DIRECTORY=/run/ssyncd",
                    distribution.ssyncdPath().toString(),
                    "--config",
                    CONFIG));
        process = daemon;
      }
      log.accept("the daemon starts on " + host);
      marker.startAliasProcess(daemon.toHandle());
      Random lifetimes = loopLifetimes;
      if (lifetimes != null
          && !daemon.waitFor(lifetimes.nextInt(MAX_LOOP_LIFETIME_MS), TimeUnit.MILLISECONDS)
          && loopLifetimes != null) {
        Machine.kill(daemon);
      }
      int exitCode = daemon.waitFor();
      log.accept("the daemon exits with " + exitCode + " on " + host);
      if (host.isUp()) {
        runCommands("ssyncd.service", "ExecStopPost");
      }
      if (FINAL_EXIT_CODES.contains(exitCode)) {
        return;
      }
    } while (!stopRequest.await(RESTART_DELAY_MS, TimeUnit.MILLISECONDS));
  }

  /** Runs the commands of one setting in a file of deploy/systemd. */
  void runCommands(String file, String setting) throws IOException, InterruptedException {
    String unit = Files.readString(distribution.home().resolve("deploy/systemd").resolve(file));
    Matcher line =
        Pattern.compile("(?m)^" + setting + "=([-+]*)(.+)").matcher(unit.replace("\\\n", " "));
    while (line.find()) {
      String command =
          line.group(2)
              .replace("$$", "$")
              .replace("%%", "%")
              .replace("/opt/ssyncd", distribution.home().toString());
      if (host.start("ssyncd", host.enter("sh", "-c", command)).waitFor() != 0
          && !line.group(1).contains("-")) {
        throw new IOException(line.group() + " failed on " + host);
      }
    }
  }
}
