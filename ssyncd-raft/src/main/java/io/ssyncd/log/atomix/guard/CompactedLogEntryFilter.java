package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import java.util.List;

/**
 * Removes the entries from an append request that precede the start of this follower's compacted
 * log (Raft paper, section 7). Thread-safe.
 *
 * <p>A leader sometimes resends its whole log, because the follower reported an empty log to obtain
 * a snapshot. Members compact independently, so the leader's log may start at index 100 and the
 * follower's at 150. Atomix would store entries 100 to 149 under wrong indexes, which breaks log
 * matching (section 5.3), or compare them with the wrong entries and reject every append.
 *
 * <p>Skipping those entries is safe, because {@link FollowerLogGapDetector} ensures that they are
 * already applied or covered by a snapshot.
 */
final class CompactedLogEntryFilter {
  private final RaftContext server;

  CompactedLogEntryFilter(RaftContext server) {
    this.server = server;
  }

  /**
   * Returns how many of the request's entries have an index below the first index of this
   * follower's log.
   */
  int countEntriesBeforeLogStart(AppendRequest request) {
    // A request can begin before the start of this follower's log only if the leader is sending its
    // log from the start. Such a request has a prevLogTerm of 0.
    if (request.prevLogTerm() != 0 || request.entries().isEmpty()) {
      return 0;
    }
    long countBeforeLog = server.getLogReader().getFirstIndex() - 1 - request.prevLogIndex();
    return (int) Math.max(0, Math.min(countBeforeLog, request.entries().size()));
  }

  static AppendRequest dropLeadingEntries(AppendRequest request, int entryCount) {
    List<RaftLogEntry> rest = request.entries().subList(entryCount, request.entries().size());
    return AppendRequest.builder()
        .withTerm(request.term())
        .withLeader(request.leader())
        .withPrevLogIndex(request.prevLogIndex() + entryCount)
        .withPrevLogTerm(0)
        .withEntries(rest)
        .withCommitIndex(request.commitIndex())
        .build();
  }
}
