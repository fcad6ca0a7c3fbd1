package io.ssyncd.log.atomix.disk;

import java.nio.file.Path;

/**
 * Provides the instructions for recovering from a corrupt Raft log by rejoining with an empty one.
 */
public final class CorruptLogRecoveryAdvice {
  private static final String CHECK_STATUS = "Use the status of another member to check";

  private CorruptLogRecoveryAdvice() {}

  /** Names the daemon's command in the recovery steps, if an error message contains them. */
  public static String withDaemonCommand(String message) {
    return message.replace(CHECK_STATUS, "Run `ssyncdctl status` on another member to check");
  }

  /** Returns the recovery steps for use in an error message. */
  public static String formatRecoverySteps(Path directory) {
    return String.format(
        "To rejoin with an empty log, first stop this member. "
            + CHECK_STATUS
            + " that there is a leader and that all other members are reachable."
            + " Then run `mv %s %s.damaged` on this host and start this member, which copies the"
            + " log from the leader. Never do this on two members at once.",
        directory,
        directory);
  }
}
