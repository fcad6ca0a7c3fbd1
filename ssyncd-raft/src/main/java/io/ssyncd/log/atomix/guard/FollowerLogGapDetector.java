package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import java.util.List;

/**
 * Prevents a follower from applying entries while it lacks earlier ones (Raft paper, section 5.3).
 * Thread-safe.
 *
 * <p>A leader with a compacted log assumes that the follower has the snapshot, and sends only the
 * entries after it. Atomix accepts these entries even if the follower lacks the snapshot, and the
 * follower then silently diverges.
 *
 * <p>To prevent that, the follower treats such an append request as a heartbeat and reports an
 * empty log. The leader then resends its snapshot.
 */
final class FollowerLogGapDetector {
  private final RaftContext server;

  FollowerLogGapDetector(RaftContext server) {
    this.server = server;
  }

  /**
   * Returns whether accepting the append request would leave a gap, because this follower lacks
   * entries up to the request's prevLogIndex.
   */
  boolean lacksEntriesPreceding(AppendRequest request) {
    // Raft's log matching check normally prevents gaps, but it needs prevLogTerm. A leader that has
    // compacted away its entry at prevLogIndex sends a prevLogTerm of 0, so only such requests need
    // a check here. If prevLogIndex is 0, there are no earlier entries to miss.
    if (request.prevLogTerm() != 0 || request.prevLogIndex() == 0) {
      return false;
    }
    Snapshot snapshot = server.getSnapshotStore().getCurrentSnapshot();
    long lastHeldIndex = Math.max(server.getLastApplied(), snapshot == null ? 0 : snapshot.index());
    return lastHeldIndex < request.prevLogIndex();
  }

  /**
   * Returns a heartbeat with the request's term and leader. It has no entries and a commit index of
   * 0, so it cannot change the follower's log.
   */
  static AppendRequest toEmptyHeartbeat(AppendRequest request) {
    return AppendRequest.builder()
        .withTerm(request.term())
        .withLeader(request.leader())
        .withPrevLogIndex(0)
        .withPrevLogTerm(0)
        .withEntries(List.of())
        .withCommitIndex(0)
        .build();
  }

  /**
   * Converts a successful append response into a rejection that reports an empty log, which makes
   * the leader resend its snapshot. A failed response is returned unchanged.
   */
  static AppendResponse toEmptyLogRejection(AppendResponse response) {
    return response.succeeded()
        ? AppendResponse.builder()
            .withStatus(response.status())
            .withTerm(response.term())
            .withSucceeded(false)
            .withLastLogIndex(0)
            .build()
        : response;
  }
}
