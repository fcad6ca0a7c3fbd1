package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import java.util.List;

/**
 * Removes entries from an append request that precede the start of this member's log. A leader with
 * a longer log sends such entries after this member reported an empty log. Atomix would store them
 * under wrong indexes, or compare them with the wrong entries and reject every append. Skipping
 * them is safe, because {@link LogGapGuard} ensures that they are applied or covered by a snapshot.
 * Thread-safe.
 */
final class LogPrefixGuard {
  private final RaftContext server;

  LogPrefixGuard(RaftContext server) {
    this.server = server;
  }

  /** Returns how many of the request's entries precede the first index of this member's log. */
  int countEntriesBeforeLogStart(AppendRequest request) {
    // Only requests with a prevLogTerm of 0 are affected. The leader sends that value when the
    // request starts at the first entry of its log.
    if (request.prevLogTerm() != 0 || request.entries().isEmpty()) {
      return 0;
    }
    long countBeforeLog = server.getLogReader().getFirstIndex() - 1 - request.prevLogIndex();
    return (int) Math.max(0, Math.min(countBeforeLog, request.entries().size()));
  }

  /** Returns a copy of the append request without the given number of leading entries. */
  static AppendRequest dropLeadingEntries(AppendRequest request, int entries) {
    List<RaftLogEntry> rest = request.entries().subList(entries, request.entries().size());
    return AppendRequest.builder()
        .withTerm(request.term())
        .withLeader(request.leader())
        .withPrevLogIndex(request.prevLogIndex() + entries)
        .withPrevLogTerm(0)
        .withEntries(rest)
        .withCommitIndex(request.commitIndex())
        .build();
  }
}
