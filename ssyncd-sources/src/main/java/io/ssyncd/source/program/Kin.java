package io.ssyncd.source.program;

import io.ssyncd.log.process.ProcessTracker;

/**
 * All processes of one run of a program: itself and whatever it started, also what has left its
 * parent. They are told by a mark in their environment, which children inherit. One that empties
 * its environment is found while its parent lives, and not after that.
 */
public final class Kin {
  private final ProcessTracker tracker = new ProcessTracker();

  /**
   * Marks the program that the builder will start. Also removes the variables of sd_notify(3),
   * because systemd accepts notifications from the daemon only and logs a warning for all others.
   */
  public ProcessBuilder mark(ProcessBuilder builder) {
    tracker.mark(builder.environment());
    return builder;
  }

  /**
   * Kills them all, and closes the pipes to the first: nothing more is read from it.
   *
   * @param first the one that was started; may have ended
   * @return whether none is left
   */
  public boolean kill(Process first) {
    return tracker.kill(first);
  }

  /**
   * Kills what one that has ended left behind. What it said can still be read.
   *
   * @return whether none is left
   */
  public boolean killRest() {
    return tracker.killOrphans();
  }
}
