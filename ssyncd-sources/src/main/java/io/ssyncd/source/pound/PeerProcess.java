package io.ssyncd.source.pound;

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
 * The identity of a process: a pid is used again, a pid with its start time is not.
 *
 * @param pid its pid as this process sees it
 * @param startTicks when it started, in clock ticks since boot: field 22 of {@code /proc/PID/stat}
 */
public record PeerProcess(long pid, long startTicks) {
  /** {@code USER_HZ}: what {@code /proc} counts in, 100 on every architecture this runs on. */
  private static final long TICKS_PER_SECOND = 100;

  /** Within so long of its monitor's start, a worker is the first one. */
  private static final long FIRST_WORKER_TICKS = 3 * TICKS_PER_SECOND;

  /** A worker, its monitor, and no more: bounds the walk up. */
  private static final int MAX_ANCESTORS = 8;

  private static final Path PROC = Path.of("/proc");

  /**
   * The process that has this pid now.
   *
   * @return empty if there is none, or none that still runs
   */
  static Optional<PeerProcess> running(long pid) {
    return Stat.of(pid).filter(Stat::runs).map(stat -> new PeerProcess(pid, stat.startTicks()));
  }

  /** Returns whether this process still exists and is visible in {@code /proc}. */
  boolean isRunning() {
    return running(pid).equals(Optional.of(this));
  }

  /** Returns whether a signal or a debugger has stopped this process. */
  boolean isStopped() {
    return Stat.of(pid)
        .filter(stat -> stat.startTicks() == startTicks)
        .filter(stat -> stat.state() == 'T' || stat.state() == 't')
        .isPresent();
  }

  /**
   * When this process read its configuration, see {@link #monitor}.
   *
   * @return wall-clock milliseconds, right to some hundredths of a second; empty if the process is
   *     gone
   */
  Optional<Long> configuredAtMs() {
    List<Stat> line = line();
    if (line.isEmpty()) {
      return Optional.empty();
    }
    long first = line.get(0).startTicks();
    long ticks = line.size() == 1 ? first : configured(first, line.get(1).startTicks());
    return bootMs().map(boot -> boot + ticks * (1000 / TICKS_PER_SECOND));
  }

  /**
   * When a monitor had read its file, in ticks. A script that writes the file and then becomes
   * Pound was started before it was written, so the first worker tells better: it is forked right
   * after the file was read. A later one tells nothing.
   */
  static long configured(long monitor, long worker) {
    return worker - monitor <= FIRST_WORKER_TICKS ? worker : monitor;
  }

  /**
   * The process that read the configuration of this one: a Pound worker is forked by a monitor that
   * had read the file long before, and a killed worker's successor gets what the monitor knows, not
   * what is in the file. So it is the eldest ancestor with the same name and command line.
   *
   * @return empty if this process is gone
   */
  Optional<PeerProcess> monitor() {
    return line().stream().findFirst().map(stat -> new PeerProcess(stat.pid(), stat.startTicks()));
  }

  /** That ancestor, who was forked from it, and so on down to this one; empty if it is gone. */
  private List<Stat> line() {
    Deque<Stat> line = new ArrayDeque<>();
    Stat.of(pid).filter(stat -> stat.startTicks() == startTicks).ifPresent(line::add);
    while (!line.isEmpty() && line.size() <= MAX_ANCESTORS) {
      Stat eldest = line.getFirst();
      Optional<Stat> parent = Stat.of(eldest.parent()).filter(eldest::forkedBy);
      if (parent.isEmpty()) {
        break;
      }
      line.addFirst(parent.get());
    }
    return List.copyOf(line);
  }

  /** When this host was booted, by today's clock. */
  private static Optional<Long> bootMs() {
    try {
      // A delay between the two readings makes the result too late, so the earliest one is best.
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

  /** What is of interest in {@code /proc/PID/stat}. */
  private record Stat(long pid, String name, char state, long parent, long startTicks) {
    static Optional<Stat> of(long pid) {
      if (pid <= 0) {
        return Optional.empty();
      }
      try {
        // The name stands in brackets and may itself have brackets and blanks: the last one closes.
        String line = Files.readString(file(pid, "stat"), StandardCharsets.ISO_8859_1);
        int close = line.lastIndexOf(')');
        String name = line.substring(line.indexOf('(') + 1, close);
        String[] rest = line.substring(close + 2).split(" ", 22);
        return Optional.of(
            new Stat(
                pid, name, rest[0].charAt(0), Long.parseLong(rest[1]), Long.parseLong(rest[19])));
      } catch (IOException | RuntimeException e) {
        return Optional.empty(); // gone, or not ours to see: nothing can be said of it
      }
    }

    boolean runs() {
      return state != 'Z' && state != 'X';
    }

    /** Whether {@code other} is a process that this one was forked from, without an exec since. */
    boolean forkedBy(Stat other) {
      return name.equals(other.name) && Arrays.equals(commandLine(pid), commandLine(other.pid));
    }

    private static byte[] commandLine(long pid) {
      try {
        return Files.readAllBytes(file(pid, "cmdline"));
      } catch (IOException e) {
        return new byte[0];
      }
    }

    private static Path file(long pid, String name) {
      return PROC.resolve(Long.toString(pid)).resolve(name);
    }
  }
}
