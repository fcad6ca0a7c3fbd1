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
 * Tells followers at once what is committed. Atomix' leader tells them with the next entries, or
 * with its next heartbeat: in a quiet cluster their tables would be behind by half a heartbeat, and
 * who proposes on a follower would wait as long for each answer.
 *
 * <p>A heartbeat of Atomix' own would hold up the entries behind it. This is an append beside them:
 * without entries, after the one that is committed. A follower that holds that one applies it; one
 * that does not refuses, and changes nothing. The leader's count of who holds what never sees the
 * answer. There is one to a member at a time; who does not answer is left to the heartbeats.
 */
final class CommitNews {
  private static final Logger log = LoggerFactory.getLogger(CommitNews.class);

  private final RaftContext context;
  private final BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send;

  /** Up to which entry members were told that it is committed. */
  private final Map<MemberId, Long> told = new ConcurrentHashMap<>();

  private final Set<MemberId> underWay = ConcurrentHashMap.newKeySet();
  private volatile long newest;

  /**
   * @param send sends an append whose answer nobody else hears
   */
  CommitNews(
      RaftContext context,
      BiFunction<MemberId, AppendRequest, CompletableFuture<AppendResponse>> send) {
    this.context = context;
    this.send = send;
  }

  /** An append leaves for a member. */
  void told(MemberId member, long commitIndex) {
    told.put(member, commitIndex);
  }

  /** Something was committed. On the server's thread. */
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

  /** A leader commits by entries of its own term only, so the last one committed is of that. */
  private AppendRequest news(long index) {
    return AppendRequest.builder()
        .withTerm(context.getTerm())
        .withLeader(context.getCluster().getMember().memberId())
        .withPrevLogIndex(index)
        .withPrevLogTerm(context.getTerm())
        .withEntries(Collections.emptyList()) // which the wire format has a number for
        .withCommitIndex(index)
        .build();
  }
}
