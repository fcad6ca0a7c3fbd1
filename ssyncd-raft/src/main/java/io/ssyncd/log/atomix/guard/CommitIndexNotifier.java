package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.utils.concurrent.Scheduled;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a new commit index to the followers immediately. Atomix sends it only with the next entries
 * or heartbeat, so in an idle cluster a follower would learn of a commit half a heartbeat interval
 * late on average. Each proposal made on a follower would wait that long for its result.
 *
 * <p>Triggering an Atomix heartbeat would delay later entries. This class therefore sends its own
 * empty AppendEntries request, with prevLogIndex set to the commit index. A follower that lacks
 * that entry rejects the request and changes nothing. The response never affects the leader's match
 * indexes.
 *
 * <p>A busy leader omits these requests, because its next entries carry the commit index. The
 * exceptions are a follower that waits for its own proposal, and {@link #setAnnounceEveryCommit}.
 * When every commit is announced, {@link CommitInference} makes most requests unnecessary.
 *
 * <p>At most one such request per member is in flight. A failed request is not retried, because the
 * next heartbeat carries the commit index.
 */
public final class CommitIndexNotifier {
  private static final Logger log = LoggerFactory.getLogger(CommitIndexNotifier.class);

  /**
   * The leader counts as busy while its commits follow each other within this time. The value
   * exceeds the default commit interval of 20 ms.
   */
  private static final Duration BUSY_INTERVAL = Duration.ofMillis(35);

  /**
   * How long no commit is inferred after a term's first commit, because a promotion waits for
   * several commits.
   */
  public static final Duration INFERENCE_PAUSE = Duration.ofSeconds(1);

  private final RaftContext context;
  private final BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send;

  /** The latest commit index that each member was sent, or was allowed to infer. */
  private final Map<MemberId, Long> sentCommitIndexes = new ConcurrentHashMap<>();

  private final Set<MemberId> membersInFlight = ConcurrentHashMap.newKeySet();
  private final Set<MemberId> proposingFollowers = ConcurrentHashMap.newKeySet();
  private volatile long latestCommitIndex;
  private volatile boolean announceEveryCommit;

  // The following fields are confined to the Raft thread.
  private long lastCommitNanos = System.nanoTime() - BUSY_INTERVAL.toNanos();
  private long inferenceResumesNanos = System.nanoTime();
  private long latestCommitTerm;
  private @Nullable Scheduled delayedSend;

  /**
   * @param send sends an AppendEntries request to a member without passing the response to Atomix
   */
  public CommitIndexNotifier(
      RaftContext context,
      BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send) {
    this.context = context;
    this.send = send;
  }

  /** Chooses whether a busy leader also notifies all followers at once. Thread-safe. */
  public void setAnnounceEveryCommit(boolean enabled) {
    announceEveryCommit = enabled;
  }

  void recordSentCommitIndex(MemberId member, long commitIndex) {
    sentCommitIndexes.put(member, commitIndex);
  }

  /**
   * Returns whether the followers should infer the next commit. That takes two flushes in sequence,
   * which would slow down commits that follow each other within 5 ms. Call it on the Raft thread.
   */
  boolean prefersInference(long nowNanos) {
    return announceEveryCommit
        && nowNanos - inferenceResumesNanos >= 0
        && nowNanos - lastCommitNanos >= SpareFollowerPacer.RAPID_COMMIT_NANOS;
  }

  /**
   * Announces the commit after all, because the follower has not inferred it. Call it on the Raft
   * thread.
   */
  void onInferenceDeclined(MemberId follower, long knownCommitIndex) {
    sentCommitIndexes.put(follower, knownCommitIndex);
    sendCommitIndexTo(follower::equals);
  }

  /** Called on the Raft thread after the commit index advances. */
  public void onCommit() {
    // A deposed leader processes its successor's first request before it leaves the role LEADER.
    // A request in its own name would then announce a second leader of the new term.
    if (!context.isLeader()) {
      return;
    }
    long now = System.nanoTime();
    boolean busy = now - lastCommitNanos < BUSY_INTERVAL.toNanos();
    lastCommitNanos = now;
    if (latestCommitTerm != context.getTerm()) {
      latestCommitTerm = context.getTerm();
      inferenceResumesNanos = now + INFERENCE_PAUSE.toNanos();
    }
    if (delayedSend != null) {
      delayedSend.cancel();
      delayedSend = null;
    }
    if (busy && !announceEveryCommit) {
      if (!proposingFollowers.isEmpty()) {
        sendCommitIndexTo(proposingFollowers::contains);
      }
      delayedSend =
          context.getThreadContext().schedule(BUSY_INTERVAL, this::sendCommitIndexToFollowers);
    } else {
      sendCommitIndexToFollowers();
    }
  }

  /**
   * Sends each commit index to this follower at once, until one of its proposals completes. The
   * follower can then apply its entry at the same time as the leader. Thread-safe.
   */
  void onFollowerProposal(MemberId follower, CompletableFuture<?> completion) {
    proposingFollowers.add(follower);
    var unused =
        completion.whenComplete(
            (result, error) -> {
              proposingFollowers.remove(follower);
              // The commit may have preceded this call.
              if (sentCommitIndexes.getOrDefault(follower, 0L) < context.getCommitIndex()) {
                context.getThreadContext().execute(() -> sendCommitIndexTo(follower::equals));
              }
            });
  }

  private void sendCommitIndexToFollowers() {
    sendCommitIndexTo(follower -> true);
  }

  private void sendCommitIndexTo(Predicate<MemberId> selected) {
    // A re-elected leader's commit index belongs to an earlier term until it commits again.
    if (!context.isLeader() || context.getTerm() != latestCommitTerm) {
      return;
    }
    long index = context.getCommitIndex();
    latestCommitIndex = index;
    AppendRequest request = null;
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      MemberId name = member.getMember().memberId();
      if (selected.test(name)
          && sentCommitIndexes.getOrDefault(name, 0L) < index
          && membersInFlight.add(name)) {
        // The entry at the commit index has the current term, because a leader advances that index
        // only to entries of its own term (Raft paper, section 5.4.2).
        request =
            request == null
                ? LeaderHeartbeats.emptyAppend(context, index, latestCommitTerm)
                : request;
        sentCommitIndexes.put(name, index);
        var unused =
            send.apply(name, request)
                .whenComplete((response, error) -> onCommitIndexSendCompleted(name, index, error));
      }
    }
  }

  private void onCommitIndexSendCompleted(
      MemberId member, long sentCommitIndex, @Nullable Throwable error) {
    membersInFlight.remove(member);
    if (error != null) {
      log.debug(
          "Cannot send the commit index to {}. The next heartbeat will carry it.", member, error);
    } else if (latestCommitIndex > sentCommitIndex) {
      context.getThreadContext().execute(() -> sendCommitIndexTo(member::equals));
    }
  }
}
