package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.ssyncd.log.atomix.disk.CompactedSegments;
import java.io.IOException;

/**
 * Compacts the log without leaving a reader in a deleted segment. Atomix relocates the readers that
 * still have unread entries in deleted segments. It misses a reader that has just read such a
 * segment's last entry, and all later reads through that reader can fail. Runs on the Raft thread.
 */
public final class ReaderSafeCompaction {
  private ReaderSafeCompaction() {}

  /**
   * Removes the segments that contain only entries before the index from the log. The files are
   * renamed, and the caller deletes them later.
   */
  public static void compact(RaftContext context, CompactedSegments replaced, long index)
      throws IOException {
    // Peeking at the next entry moves a reader into that entry's segment.
    moveToNextEntrySegment(context.getLogReader());
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      moveToNextEntrySegment(member.getLogReader());
    }
    replaced.renameSegmentsBefore(index);
    context.getLog().compact(index);
  }

  private static void moveToNextEntrySegment(RaftLogReader reader) {
    boolean unused = reader.hasNext();
  }
}
