package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a new commit index to the followers immediately. Atomix sends it only with the next entries
 * or heartbeat. In an idle cluster, followers and their proposals would therefore lag by half a
 * heartbeat interval.
 *
 * <p>An Atomix heartbeat would delay later entries, so this class sends its own empty append, whose
 * previous entry is the committed one. A follower that lacks that entry rejects the append and
 * changes nothing. The response never affects the leader's match indexes. At most one such append
 * per member is in flight, and a failed one is left to the heartbeats.
 */
final class CommitNews {
  private static final Logger log = LoggerFactory.getLogger(CommitNews.class);

  private final RaftContext context;
  private final BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send;

  /** The latest commit index that was sent to each member. */
  private final Map<MemberId, Long> told = new ConcurrentHashMap<>();

  private final Set<MemberId> underWay = ConcurrentHashMap.newKeySet();
  private volatile long newest;

  /**
   * @param send sends an append request whose response is hidden from Atomix
   */
  CommitNews(
      RaftContext context,
      BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send) {
    this.context = context;
    this.send = send;
  }

  /** Records the commit index of an append request that is being sent to a member. */
  void told(MemberId member, long commitIndex) {
    told.put(member, commitIndex);
  }

  /**
   * Sends the commit index to the followers that have not received it yet. Called on the Raft
   * thread after the commit index advances.
   */
  void committed() {
    if (context.getRole() != RaftServer.Role.LEADER) {
      return;
    }
    long index = context.getCommitIndex();
    newest = index;
    AppendRequest news = null;
    for (RaftMemberContext member : context.getCluster().getRemoteMemberStates()) {
      MemberId name = member.getMember().memberId();
      if (told.getOrDefault(name, 0L) < index && underWay.add(name)) {
        news = news == null ? news(index) : news;
        told.put(name, index);
        var unused =
            send.apply(name, news).whenComplete((answer, error) -> over(name, index, error));
      }
    }
  }

  private void over(MemberId member, long index, @Nullable Throwable error) {
    underWay.remove(member);
    if (error != null) {
      log.debug(
          "Cannot send the commit index to {}. The next heartbeat will carry it.", member, error);
    } else if (newest > index) {
      context.getThreadContext().execute(this::committed);
    }
  }

  /**
   * Builds an empty append that carries the commit index. The committed entry has the current term,
   * because a leader advances the commit index only to entries of its own term (Raft paper, section
   * 5.4.2).
   */
  private AppendRequest news(long index) {
    return AppendRequest.builder()
        .withTerm(context.getTerm())
        .withLeader(context.getCluster().getMember().memberId())
        .withPrevLogIndex(index)
        .withPrevLogTerm(context.getTerm())
        .withEntries(
            Collections
                .emptyList()) // This list class is registered with Kryo, unlike the one that
                              // List.of() returns.
        .withCommitIndex(index)
        .build();
  }
}
