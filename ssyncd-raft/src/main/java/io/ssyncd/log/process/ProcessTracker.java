package io.ssyncd.log.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Finds and kills all processes of one run of a program, including orphans. They are recognised by
 * an environment variable that children inherit. A process that clears its environment is found
 * only while its parent is alive. Thread-safe.
 */
public final class ProcessTracker {
  private static final String MARKER_VARIABLE = "SSYNCD_RUN";

  /**
   * How long to keep scanning for further child processes that were forked while their parents were
   * being killed.
   */
  private static final long SCAN_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final long SCAN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** Waits for the end of its input, and then kills the processes that have the marker $1. */
  private static final String GUARD_SCRIPT =
      "read -r _; for f in $(grep -lsF \"$1\" /proc/[0-9]*/environ);"
          + " do f=${f%/*}; kill -s KILL ${f##*/}; done";

  private final String runId = UUID.randomUUID().toString();
  private final String marker = MARKER_VARIABLE + "=" + runId;

  /**
   * Adds a marker variable to the environment of a program that is about to start. The program's
   * child processes inherit the marker, so they can be found and killed later.
   *
   * <p>Also removes systemd's sd_notify(3) variables. systemd accepts notifications only from the
   * ssyncd daemon, and would log a warning if the program sent one.
   */
  public void prepareChildEnvironment(Map<String, String> environment) {
    environment.keySet().removeIf(name -> name.matches("NOTIFY_SOCKET|WATCHDOG_.*"));
    environment.put(MARKER_VARIABLE, runId);
  }

  /**
   * Starts the program beside a shell that reads a pipe from this process. The kernel closes the
   * pipe however this process ends. PR_SET_PDEATHSIG would miss the children of a wrapper script.
   */
  Process startGuarded(ProcessBuilder program) throws IOException {
    Process guard =
        new ProcessLauncher(List.of("/bin/sh", "-c", GUARD_SCRIPT, "guard", marker))
            .useRootAsWorkingDirectory()
            .discardOutput()
            .start()
            .process();
    try {
      Process started = program.start();
      var unused = started.onExit().thenRun(guard::destroyForcibly);
      return started;
    } catch (IOException e) {
      guard.destroyForcibly();
      throw e;
    }
  }

  /**
   * Kills the tracked program and all processes that it started. Also closes the pipes to the
   * program, so any unread output is lost.
   *
   * @param root the program's main process, which may have exited already
   * @return whether no process is left
   */
  public boolean kill(Process root) {
    List<ProcessHandle> descendants = root.descendants().toList();
    root.destroyForcibly();
    descendants.forEach(ProcessHandle::destroyForcibly);
    return tryKillAllOrphans();
  }

  /**
   * Kills the processes that an exited program left behind. Its output remains readable.
   *
   * @return whether no process is left
   */
  public boolean tryKillAllOrphans() {
    long startNanos = System.nanoTime();
    while (scanAndKillTrackedProcesses()) {
      if (System.nanoTime() - startNanos > SCAN_TIMEOUT_NANOS) {
        return false;
      }
      LockSupport.parkNanos(SCAN_INTERVAL_NANOS);
    }
    return true;
  }

  /**
   * Scans all processes once, and kills those that inherited the tracked program's marker variable.
   *
   * @return true if another scan is needed, because a process was killed or its environment is not
   *     readable yet
   */
  private boolean scanAndKillTrackedProcesses() {
    boolean found = false;
    for (ProcessHandle each : (Iterable<ProcessHandle>) ProcessHandle.allProcesses()::iterator) {
      Path process = Path.of("/proc", Long.toString(each.pid()));
      String environment = readOrEmpty(process.resolve("environ"));
      if (environment.contains(marker)) {
        each.destroyForcibly();
        found = true;
      } else if (environment.isEmpty()) {
        found |= isInExecve(process);
      }
    }
    return found;
  }

  /**
   * Returns whether a process's /proc/PID/environ was empty only because the process was in
   * execve(2) at that moment. During that call, a process has an executable but no environment yet.
   * Kernel threads and zombies also have an empty environment, but have no executable.
   */
  private static boolean isInExecve(Path process) {
    return Files.exists(process.resolve("exe"))
        && (ProcessStat.read(process).map(ProcessStat::environmentEnd).orElse(-1L) == 0
            || !readOrEmpty(process.resolve("environ")).isEmpty());
  }

  /**
   * Reads a file under /proc/PID. Returns an empty string if the process has exited or belongs to
   * another user.
   */
  private static String readOrEmpty(Path file) {
    try {
      return Files.readString(file, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return "";
    }
  }
}
