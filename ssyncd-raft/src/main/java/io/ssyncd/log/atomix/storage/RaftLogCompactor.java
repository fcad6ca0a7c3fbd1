package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.ssyncd.log.atomix.disk.CompactedSegmentDeleter;
import java.io.IOException;

/**
 * Compacts the Raft log, after moving the log readers out of the segments that will be deleted.
 *
 * <p>Atomix moves a reader only if the reader still has unread entries in a deleted segment. A
 * reader that has just read the last entry of such a segment stays in it, and all its later reads
 * can fail.
 *
 * <p>Runs on the Raft thread.
 */
public final class RaftLogCompactor {
  private RaftLogCompactor() {}

  /**
   * Removes each log segment whose entries all precede {@code index}. The segment files are only
   * renamed, and the caller deletes them later.
   */
  public static void compact(
      RaftContext context, CompactedSegmentDeleter compactedSegments, long index)
      throws IOException {
    // Move every log reader out of the segments that will be deleted. Calling hasNext() is enough,
    // because it moves a reader that has finished one segment to the next segment.
    moveReaderToSegmentOfNextEntry(context.getLogReader());
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      moveReaderToSegmentOfNextEntry(member.getLogReader());
    }
    compactedSegments.discardSegmentsBeforeIndex(index);
    context.getLog().compact(index);
  }

  private static void moveReaderToSegmentOfNextEntry(RaftLogReader reader) {
    boolean unused = reader.hasNext();
  }
}
