package io.ssyncd.log.atomix.disk;

import java.nio.file.Path;

/** The way out of a log that cannot be trusted: begin with none, and be filled by the others. */
public final class Rejoin {
  private Rejoin() {}

  /**
   * What to do, in one sentence.
   *
   * @param directory the log's directory
   */
  public static String text(Path directory) {
    return String.format(
        "To rejoin with an empty log, first stop this daemon. Run `ssyncdctl status` on another"
            + " member to check that there is a leader and that all other members are reachable."
            + " Then run `mv %s %s.damaged` on this host and start this daemon, which copies the"
            + " log from the leader. Never do this on two members at once.",
        directory, directory);
  }
}
