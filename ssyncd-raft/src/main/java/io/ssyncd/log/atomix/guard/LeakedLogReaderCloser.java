package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Closes the log readers that Atomix leaks. Runs on the Raft thread.
 *
 * <p>Each time this member becomes the leader, Atomix opens a new log reader for every other
 * member, and does not close the old ones. The old readers would accumulate, and every log
 * truncation would have to reposition them all.
 */
public final class LeakedLogReaderCloser {
  private final RaftContext context;
  private final Map<RaftMemberContext, @Nullable RaftLogReader> inUse = new IdentityHashMap<>();

  public LeakedLogReaderCloser(RaftContext context) {
    this.context = context;
  }

  public void closeReplacedLogReaders() {
    List<RaftMemberContext> members = context.getCluster().getRemoteMemberStates();
    for (RaftMemberContext member : members) {
      RaftLogReader currentReader = member.getLogReader();
      RaftLogReader previousReader = inUse.put(member, currentReader);
      if (previousReader != null && previousReader != currentReader) {
        previousReader.close();
      }
    }
    // Forget the log readers of removed members without closing them, because a pending response
    // may still use them. Member removals are rare, so the leak is small.
    inUse.keySet().retainAll(members);
  }
}
