package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.ssyncd.log.atomix.storage.CrashSafeSnapshotStore;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Completes the log matching check (Raft paper, sections 5.3 and 7) where the leader's or the
 * follower's log is compacted. Thread-safe.
 *
 * <p>A request from the start of the leader's log has a prevLogTerm of 0, and Atomix accepts it
 * without any check. A follower that lacks the earlier entries would silently diverge. It therefore
 * reports an empty log, and the leader sends its snapshot.
 *
 * <p>Members compact independently, so a request can also begin before the follower's log. Those
 * entries are committed, and are dropped because Atomix would store them under wrong indexes.
 */
final class FollowerLogGapDetector {
  private FollowerLogGapDetector() {}

  static CompletableFuture<AppendResponse> append(
      RaftContext server,
      AppendRequest request,
      Function<AppendRequest, CompletableFuture<AppendResponse>> atomix) {
    long previous = request.prevLogIndex();
    long beforeLog = server.getLogReader().getFirstIndex() - 1;
    if (ExtraHeartbeats.acknowledgesNothing(request)
        || (request.prevLogTerm() != 0 && previous > beforeLog)) {
      return atomix.apply(request);
    }
    if (previous > Math.max(server.getCommitIndex(), CrashSafeSnapshotStore.of(server).index())) {
      return atomix
          .apply(heartbeat(request.term(), request.leader()))
          .thenApply(
              response ->
                  response.succeeded()
                      ? new AppendResponse(response.status(), null, response.term(), false, 0)
                      : response);
    }
    int dropped = (int) Math.max(0, Math.min(beforeLog - previous, request.entries().size()));
    List<RaftLogEntry> rest = request.entries().subList(dropped, request.entries().size());
    // Without entries, Atomix keeps the local log unchecked. It may hold entries that the snapshot
    // has replaced, so it must not be committed.
    long commitIndex = rest.isEmpty() ? 0 : request.commitIndex();
    return atomix.apply(
        new AppendRequest(
            request.term(), request.leader().id(), previous + dropped, 0, rest, commitIndex));
  }

  /** Returns a request that announces a leader, but cannot change the follower's log. */
  static AppendRequest heartbeat(long term, MemberId leader) {
    return new AppendRequest(term, leader.id(), 0, 0, List.of(), 0);
  }
}
