package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;

/**
 * Keeps the server's own log reader near the end of the log while the server is the leader. Only a
 * follower uses that reader, and Atomix moves it forward entry by entry. A former leader would
 * otherwise decode all entries of its term before it accepted an append. Runs on the Raft thread.
 */
public final class LeaderLogReader {
  private static final int MAX_ENTRIES_PER_TICK = 100;

  private LeaderLogReader() {}

  public static void advanceTowardsLogEnd(RaftContext context) {
    if (context.isLeader()) {
      RaftLogReader reader = context.getLogReader();
      for (int i = 0; i < MAX_ENTRIES_PER_TICK && reader.hasNext(); i++) {
        var unused = reader.next();
      }
    }
  }
}
