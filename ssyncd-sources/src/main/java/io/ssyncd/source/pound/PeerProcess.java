package io.ssyncd.source.pound;

import io.ssyncd.log.process.ProcessStat;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Optional;

/**
 * Identifies a process by PID and start time, because a PID alone can be reused.
 *
 * @param pid the PID in this daemon's namespace
 * @param startTicks the start time in clock ticks since boot (field 22 of {@code /proc/PID/stat})
 */
public record PeerProcess(long pid, long startTicks) {
  /**
   * {@code USER_HZ}, the time unit of {@code /proc}, which is 100 on all supported architectures.
   */
  private static final long TICKS_PER_SECOND = 100;

  /**
   * Pound's monitor (parent) process is expected to fork its first worker within this many clock
   * ticks of its own start. A worker that starts later is assumed to replace an earlier one.
   */
  private static final long FIRST_WORKER_TICKS = 3 * TICKS_PER_SECOND;

  /**
   * The maximum number of ancestors to examine when searching for Pound's monitor process. The
   * monitor is normally the worker's direct parent.
   */
  private static final int MAX_ANCESTORS = 8;

  private static final Path PROC = Path.of("/proc");

  /**
   * Returns the process that currently has the PID, or empty if there is none or it is a zombie.
   */
  static Optional<PeerProcess> findRunning(long pid) {
    return ProcessStat.read(pid)
        .filter(ProcessStat::isAlive)
        .map(stat -> new PeerProcess(pid, stat.startTicks()));
  }

  /** Returns whether this process still exists and is visible in {@code /proc}. */
  boolean isRunning() {
    return findRunning(pid).equals(Optional.of(this));
  }

  /** Returns whether a signal or a debugger has stopped this process. */
  boolean isSuspendedBySignalOrDebugger() {
    return ProcessStat.read(pid)
        .filter(stat -> stat.startTicks() == startTicks)
        .filter(stat -> stat.state() == 'T' || stat.state() == 't')
        .isPresent();
  }

  /**
   * Returns when this Pound read its configuration; see {@link #findPoundParentProcess}.
   *
   * @return wall-clock milliseconds, accurate to a few hundredths of a second; empty if the process
   *     has exited
   */
  Optional<Long> estimateConfigLoadTimeMs() {
    List<ProcessStat> line = listPoundProcessLineage();
    if (line.isEmpty()) {
      return Optional.empty();
    }
    long first = line.get(0).startTicks();
    long ticks =
        line.size() == 1 ? first : estimateConfigLoadTimeTicks(first, line.get(1).startTicks());
    return estimateBootTimeMs().map(boot -> boot + ticks * (1000 / TICKS_PER_SECOND));
  }

  /** Returns when this process started, in wall-clock milliseconds, or empty if that is unknown. */
  Optional<Long> estimateStartTimeMs() {
    return estimateBootTimeMs().map(boot -> boot + startTicks * (1000 / TICKS_PER_SECOND));
  }

  /**
   * Estimates when Pound read pound.cfg, in clock ticks since boot. Pound runs as a monitor
   * (parent) process that forks a worker.
   *
   * <p>If the worker is the monitor's first one, the result is the worker's start time. The
   * monitor's start time could be too early, because that process may have begun as a script that
   * wrote pound.cfg and then executed Pound.
   *
   * <p>If the worker was restarted, the result is the monitor's start time, because a restarted
   * worker does not read the file again.
   *
   * @param monitorStartTicks the monitor's start time
   * @param workerStartTicks the worker's start time
   */
  static long estimateConfigLoadTimeTicks(long monitorStartTicks, long workerStartTicks) {
    return workerStartTicks - monitorStartTicks <= FIRST_WORKER_TICKS
        ? workerStartTicks
        : monitorStartTicks;
  }

  /**
   * Returns Pound's monitor (parent) process, which read pound.cfg and passes that configuration to
   * every worker that it forks. The monitor is this process's oldest ancestor with the same name
   * and command line. If there is no such ancestor, this process itself is returned.
   *
   * @return empty if this process has exited
   */
  Optional<PeerProcess> findPoundParentProcess() {
    return listPoundProcessLineage().stream()
        .findFirst()
        .map(stat -> new PeerProcess(stat.pid(), stat.startTicks()));
  }

  /**
   * Returns this process and its ancestors that have the same name and command line, oldest first.
   * The first element is normally Pound's monitor (parent) process. Returns an empty list if this
   * process has exited.
   */
  private List<ProcessStat> listPoundProcessLineage() {
    Deque<ProcessStat> line = new ArrayDeque<>();
    ProcessStat.read(pid).filter(stat -> stat.startTicks() == startTicks).ifPresent(line::add);
    while (!line.isEmpty() && line.size() <= MAX_ANCESTORS) {
      ProcessStat eldest = line.getFirst();
      Optional<ProcessStat> parent =
          ProcessStat.read(eldest.parent()).filter(each -> isForkOf(eldest, each));
      if (parent.isEmpty()) {
        break;
      }
      line.addFirst(parent.get());
    }
    return List.copyOf(line);
  }

  /** Returns the host's boot time, computed from the current wall clock and the uptime. */
  private static Optional<Long> estimateBootTimeMs() {
    try {
      // The boot time is the wall-clock time minus the uptime. A delay between reading those two
      // values makes the result too late, so use the earliest result of several attempts.
      long bootMs = Long.MAX_VALUE;
      for (int i = 0; i < 3; i++) {
        String uptime = Files.readString(PROC.resolve("uptime"), StandardCharsets.US_ASCII);
        long nowMs = System.currentTimeMillis();
        double seconds = Double.parseDouble(uptime.substring(0, uptime.indexOf(' ')));
        bootMs = Math.min(bootMs, nowMs - Math.round(seconds * 1000));
      }
      return Optional.of(bootMs);
    } catch (IOException | RuntimeException e) {
      return Optional.empty();
    }
  }

  /** Returns whether the names and command lines are equal, as after a fork without an exec. */
  private static boolean isForkOf(ProcessStat child, ProcessStat parent) {
    return child.name().equals(parent.name())
        && Arrays.equals(commandLine(child.pid()), commandLine(parent.pid()));
  }

  private static byte[] commandLine(long pid) {
    try {
      return Files.readAllBytes(PROC.resolve(pid + "/cmdline"));
    } catch (IOException e) {
      return new byte[0];
    }
  }
}
