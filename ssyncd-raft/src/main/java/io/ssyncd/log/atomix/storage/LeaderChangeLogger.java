package io.ssyncd.log.atomix.storage;

import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import io.ssyncd.log.atomix.guard.LeaderStickiness;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs each new leader, and warns once when a leader is lost. A planned leadership transfer causes
 * no warning. Thread-safe.
 *
 * <p>Raft messages do not show whether a leader change was planned. This class treats a change as
 * planned if this member was still in contact with the previous leader. That works because an
 * unplanned election can start only after contact with the leader is lost (see {@link
 * LeaderStickiness}).
 */
public final class LeaderChangeLogger {
  private static final Logger log = LoggerFactory.getLogger(LeaderChangeLogger.class);

  private final String self;
  private final Predicate<String> inContact;
  private @Nullable String leader;
  private long term;

  /**
   * @param inContact tests whether this member had recent contact with the named leader. For this
   *     member's own name, it tests whether a quorum responded recently.
   */
  public LeaderChangeLogger(String self, Predicate<String> inContact) {
    this.self = self;
    this.inContact = inContact;
  }

  public synchronized void logIfLeaderChanged(RaftRoleLeaderAndTerm current) {
    String former = leader;
    String next = current.leader();
    boolean changed =
        next == null ? former != null : !next.equals(former) || current.term() != term;
    if (!changed) {
      return;
    }
    leader = next;
    term = current.term();
    if (former != null && !former.equals(next) && !inContact.test(former)) {
      warnLeaderLost(former);
    }
    if (self.equals(next)) {
      log.info("This member is now the leader (term {}).", term);
    } else if (next != null) {
      log.info("{} is now the leader (term {}).", next, term);
    }
  }

  private void warnLeaderLost(String formerLeader) {
    if (formerLeader.equals(self)) {
      log.warn("This member lost leadership because it had no contact with a quorum.");
    } else {
      log.warn(
          "Lost contact with the leader {}. Check that host and the network to it.", formerLeader);
    }
  }
}
