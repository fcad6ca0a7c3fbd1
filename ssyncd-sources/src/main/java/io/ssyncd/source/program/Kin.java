package io.ssyncd.source.program;

import io.ssyncd.log.process.ProcessTracker;

/**
 * Tracks a started program and its kin (all descendant processes, including orphans), so that they
 * can be killed together. The processes are identified by a marker environment variable, which
 * children inherit. A process that clears its environment is found only while its parent is alive.
 */
public final class Kin {
  private final ProcessTracker tracker = new ProcessTracker();

  /**
   * Adds an environment variable by which the started process and its descendants can be found
   * later.
   *
   * <p>Also removes the sd_notify(3) variables. systemd accepts notifications only from the ssyncd
   * daemon, and would log a warning if a child process sent one.
   */
  public ProcessBuilder mark(ProcessBuilder builder) {
    tracker.prepareChildEnvironment(builder.environment());
    return builder;
  }

  /**
   * Kills the entire process tree and closes the pipes to the root process, so its output can no
   * longer be read.
   *
   * @param first the root process, which may already have exited
   * @return whether all processes are gone
   */
  public boolean kill(Process first) {
    return tracker.kill(first);
  }

  /**
   * Kills the remaining descendants after the root process has exited. The root's output can still
   * be read.
   *
   * @return whether all processes are gone
   */
  public boolean killRest() {
    return tracker.tryKillAllOrphans();
  }
}
