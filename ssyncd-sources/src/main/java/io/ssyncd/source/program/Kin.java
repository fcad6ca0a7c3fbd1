package io.ssyncd.source.program;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * All processes of one run of a program: itself and whatever it started, also what has left its
 * parent. They are told by a mark in their environment, which children inherit. One that empties
 * its environment is found while its parent lives, and not after that.
 */
public final class Kin {
  /** Where the mark is. */
  private static final String VARIABLE = "SSYNCD_RUN";

  /** For how long is looked for what the killed ones left behind, and how often. */
  private static final long LOOKING_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long BETWEEN_LOOKS_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private final String run = UUID.randomUUID().toString();
  private final String mark = VARIABLE + "=" + run;

  /**
   * Marks the program that the builder will start. Also removes the variables of sd_notify(3),
   * because systemd accepts notifications from the daemon only and logs a warning for all others.
   */
  public ProcessBuilder mark(ProcessBuilder builder) {
    builder.environment().keySet().removeIf(name -> name.matches("NOTIFY_SOCKET|WATCHDOG_.*"));
    builder.environment().put(VARIABLE, run);
    return builder;
  }

  /**
   * Kills them all, and closes the pipes to the first: nothing more is read from it.
   *
   * @param first the one that was started; may have ended
   * @return whether none is left
   */
  public boolean kill(Process first) {
    List<ProcessHandle> children = first.descendants().toList();
    first.destroyForcibly();
    return kill(children);
  }

  /**
   * Kills what one that has ended left behind. What it said can still be read.
   *
   * @return whether none is left
   */
  public boolean killRest() {
    return kill(List.of());
  }

  private boolean kill(List<ProcessHandle> children) {
    children.forEach(ProcessHandle::destroyForcibly);
    long began = System.nanoTime();
    while (killOnce()) {
      if (System.nanoTime() - began > LOOKING_NANOS) {
        return false;
      }
      LockSupport.parkNanos(BETWEEN_LOOKS_NANOS);
    }
    return true;
  }

  /** Whether there was one, or one that cannot be told yet. */
  private boolean killOnce() {
    boolean found = false;
    for (ProcessHandle each : (Iterable<ProcessHandle>) ProcessHandle.allProcesses()::iterator) {
      Path process = Path.of("/proc", Long.toString(each.pid()));
      String environment = read(process.resolve("environ"));
      if (environment.contains(mark)) {
        each.destroyForcibly();
        found = true;
      } else if (environment.isEmpty()) {
        found |= becomesAnotherProgram(process);
      }
    }
    return found;
  }

  /**
   * Whether the process is in execve(2), or was a moment ago: it has a program and no place for an
   * environment yet. Threads of the kernel and the dead have no program.
   */
  private static boolean becomesAnotherProgram(Path process) {
    return Files.exists(process.resolve("exe"))
        && (environmentEnd(process) == 0 || !read(process.resolve("environ")).isEmpty());
  }

  /** Field 51 of proc(5); the name, field 2, may have blanks. */
  private static long environmentEnd(Path process) {
    String stat = read(process.resolve("stat"));
    String[] fromThird = stat.substring(stat.lastIndexOf(')') + 1).strip().split(" ");
    return fromThird.length > 48 ? Long.parseUnsignedLong(fromThird[48]) : -1;
  }

  /** Nothing of one that is gone, or another user's. */
  private static String read(Path file) {
    try {
      return Files.readString(file, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return "";
    }
  }
}
