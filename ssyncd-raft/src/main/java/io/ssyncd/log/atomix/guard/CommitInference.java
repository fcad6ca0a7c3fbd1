package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftClusterContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.storage.DurabilityGate;
import org.jspecify.annotations.Nullable;

/**
 * Lets a follower commit an entry without the leader's announcement, which halves the messages of a
 * commit. The leader flushes the entry first, and says so in its request. If two voters are a
 * quorum, the follower's own flush then commits the entry.
 *
 * <p>The leader waits at most 5 ms for its flush, which adds to the standbys' lag. Besides the
 * cases below, it announces the commit of an entry above 32 KiB, commits that follow each other
 * within 5 ms, and those in the first second of a term, so that a promotion is not delayed.
 *
 * <h2>Safety</h2>
 *
 * <p>The follower applies the leader's own rule: an entry is committed once a majority has stored
 * it in the term that created it (Raft paper, section 5.4.2). The proof of leader completeness
 * (section 5.4.3) does not need the leader to learn of that majority. Every later leader needs the
 * vote of one of the two members, and both had the entry before they entered a later term.
 *
 * <ul>
 *   <li><b>Durability.</b> Both copies pass the {@link DurabilityGate}, as for any other commit.
 *   <li><b>Earlier terms.</b> The request has one command of the leader's term, and all earlier
 *       entries are committed.
 *   <li><b>Membership changes.</b> Only the leader counts the voters, because a follower's
 *       configuration may be outdated. The leader's configuration must be committed, and both
 *       members must vote in it. The next configuration differs by one voter, so each of its
 *       majorities includes one of the two. The one after that requires a commit in the next, which
 *       covers the entry.
 *   <li><b>Four or more voters.</b> Two copies are no quorum, so the leader announces each commit.
 *   <li><b>Slow disks.</b> The leader waits only briefly for its flush. It then sends an ordinary
 *       request, so that the flushes overlap. It does the same while a follower's disk is slow.
 *   <li><b>Lost logs.</b> A wiped or rolled-back leader votes only for logs as long as those that
 *       its peers report. A request of its former process could arrive after that report. The
 *       follower would then commit an entry that the former leader has lost and may vote against. A
 *       request on an older connection therefore counts as an ordinary one.
 *   <li><b>Reads.</b> A follower can apply an entry before the leader does. Read barriers are log
 *       entries, so a barrier that starts afterwards still follows that entry.
 * </ul>
 */
public final class CommitInference {
  /** Larger entries come in bursts, whose throughput depends on overlapping flushes. */
  private static final int MAX_ENTRY_BYTES = 32 * 1024;

  private CommitInference() {}

  /**
   * Returns whether the leader's and this follower's copies commit the request. Call it on the Raft
   * thread.
   */
  public static boolean isPossible(RaftContext leader, MemberId follower, AppendRequest request) {
    RaftClusterContext cluster = leader.getCluster();
    return request.entries().size() == 1
        && request.entries().get(0) instanceof CommandEntry command
        && command.term() == request.term()
        && (command.operation().value() == null
            || command.operation().value().length <= MAX_ENTRY_BYTES)
        && request.prevLogIndex() == request.commitIndex()
        && cluster.getConfiguration().index() <= request.commitIndex()
        && cluster.getQuorum() == 2
        && isVoter(cluster.getMember())
        && isVoter(cluster.getRemoteMember(follower));
  }

  private static boolean isVoter(@Nullable RaftMember member) {
    return member != null && member.getType() == RaftMember.Type.ACTIVE;
  }

  /**
   * Commits the request's entry if the leader has allowed it, and returns the response to send.
   * Call it on any thread, once the follower may acknowledge the entry.
   */
  static AppendResponse onFlushed(
      RaftContext follower, AppendRequest request, AppendResponse response) {
    if (!(request instanceof FlushedAppend.Request) || !response.succeeded()) {
      return response;
    }
    follower.getThreadContext().execute(() -> commit(follower, request));
    return new FlushedAppend.Response(response);
  }

  /**
   * If another leader or a snapshot has intervened, the next request brings the commit index
   * instead.
   */
  private static void commit(RaftContext follower, AppendRequest request) {
    long index = request.prevLogIndex() + request.entries().size();
    Indexed<RaftLogEntry> last = follower.getLogWriter().getLastEntry();
    if (follower.getLog().isOpen()
        && follower.getTerm() == request.term()
        && follower.getCommitIndex() == request.prevLogIndex()
        && last != null
        && last.index() >= index
        && last.entry().term() == request.term()) {
      follower.setCommitIndex(index);
      follower.getServiceManager().applyAll(index);
    }
  }
}
