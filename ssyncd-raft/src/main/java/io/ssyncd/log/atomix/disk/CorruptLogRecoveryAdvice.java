package io.ssyncd.log.atomix.disk;

import java.nio.file.Path;

/**
 * Provides the operator instructions for recovering from a corrupt Raft log by rejoining with an
 * empty one.
 */
public final class CorruptLogRecoveryAdvice {
  private CorruptLogRecoveryAdvice() {}

  /**
   * Returns the recovery steps for use in an error message.
   *
   * @param directory the log directory
   */
  public static String formatRecoverySteps(Path directory) {
    return String.format(
        "To rejoin with an empty log, first stop this daemon. Run `ssyncdctl status` on another"
            + " member to check that there is a leader and that all other members are reachable."
            + " Then run `mv %s %s.damaged` on this host and start this daemon, which copies the"
            + " log from the leader. Never do this on two members at once.",
        directory, directory);
  }
}
