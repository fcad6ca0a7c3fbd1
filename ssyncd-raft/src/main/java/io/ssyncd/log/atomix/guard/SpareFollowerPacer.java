package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Lets a follower that the quorum does not need store small, rapid commits in batches. This saves
 * most of its disk syncs, and the leader's messages to it.
 *
 * <p>If a follower acknowledges entries that are already committed, its response reaches Atomix
 * {@link #DELAY} later. Atomix collects that follower's next entries meanwhile. Raft's safety does
 * not depend on message delays, and a commit that needs this follower waits at most that long.
 *
 * <p>Confined to the Raft thread, except for {@link #exempt}.
 */
final class SpareFollowerPacer {
  static final Duration DELAY = Duration.ofMillis(10);

  /** Slower commits, such as the daemon's paced batches, would not share a request anyway. */
  static final long RAPID_COMMIT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /** A larger request suggests a backlog, which a delay would only increase. */
  static final int MAX_REQUEST_BYTES = 8192;

  private static final int ENTRY_OVERHEAD_BYTES = 64;
  private static final long EXEMPTION_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Map<MemberId, Long> exemptSinceNanos = new ConcurrentHashMap<>();
  private final Map<MemberId, Queue<Runnable>> delayedResponses = new HashMap<>();
  private long commitIndex;
  private long lastCommitNanos;
  private long previousCommitNanos;

  SpareFollowerPacer(long nowNanos) {
    lastCommitNanos = nowNanos - RAPID_COMMIT_NANOS;
    previousCommitNanos = lastCommitNanos;
  }

  /** Keeps a member current for a second, because it awaits its own proposal or the leadership. */
  void exempt(MemberId member, long nowNanos) {
    exemptSinceNanos.values().removeIf(since -> nowNanos - since >= EXEMPTION_NANOS);
    exemptSinceNanos.put(member, nowNanos);
  }

  /** Passes on a member's responses in their order. Call for every append response. */
  CompletableFuture<AppendResponse> pace(
      RaftContext context, MemberId member, AppendRequest request, AppendResponse response) {
    Queue<Runnable> delayed =
        delayedResponses.computeIfAbsent(member, unused -> new ArrayDeque<>());
    if (!response.succeeded()
        || !shouldDelay(member, request, context.getCommitIndex(), System.nanoTime())) {
      while (!delayed.isEmpty()) {
        delayed.remove().run();
      }
      return CompletableFuture.completedFuture(response);
    }
    CompletableFuture<AppendResponse> later = new CompletableFuture<>();
    Runnable release = () -> later.complete(response);
    delayed.add(release);
    var unused =
        context
            .getThreadContext()
            .schedule(
                DELAY,
                () -> {
                  delayed.remove(release);
                  release.run();
                });
    return later;
  }

  boolean shouldDelay(
      MemberId member, AppendRequest request, long currentCommitIndex, long nowNanos) {
    if (currentCommitIndex > commitIndex) {
      commitIndex = currentCommitIndex;
      previousCommitNanos = lastCommitNanos;
      lastCommitNanos = nowNanos;
    }
    Long exemptSince = exemptSinceNanos.get(member);
    return !request.entries().isEmpty()
        && request.prevLogIndex() + request.entries().size() <= currentCommitIndex
        && nowNanos - previousCommitNanos < RAPID_COMMIT_NANOS
        && (exemptSince == null || nowNanos - exemptSince >= EXEMPTION_NANOS)
        && request.entries().stream().mapToInt(SpareFollowerPacer::estimateBytes).sum()
            <= MAX_REQUEST_BYTES;
  }

  private static int estimateBytes(RaftLogEntry entry) {
    byte[] payload = entry instanceof CommandEntry command ? command.operation().value() : null;
    return ENTRY_OVERHEAD_BYTES + (payload == null ? 0 : payload.length);
  }
}
