package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;

/**
 * Moves the Raft server's main log reader towards the end of the log while this member is the
 * leader.
 *
 * <p>Atomix uses that reader only in the follower role, so the reader falls behind on a leader. The
 * reader can move forward only entry by entry. Without this class, a leader that stepped down would
 * have to decode all entries of its term before it could accept entries from the new leader.
 *
 * <p>Runs on the Raft thread.
 */
public final class IdleLogReaderAdvancer {
  private static final int MAX_ENTRIES_PER_TICK = 100;

  private IdleLogReaderAdvancer() {}

  public static void advanceReaderIfLeader(RaftContext context) {
    if (context.isLeader()) {
      RaftLogReader reader = context.getLogReader();
      for (int i = 0; i < MAX_ENTRIES_PER_TICK && reader.hasNext(); i++) {
        var unused = reader.next();
      }
    }
  }
}
