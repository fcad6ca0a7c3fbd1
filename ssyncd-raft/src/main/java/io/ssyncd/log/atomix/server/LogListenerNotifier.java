package io.ssyncd.log.atomix.server;

import io.ssyncd.log.LogListener;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import io.ssyncd.log.atomix.storage.LeaderChangeLogger;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs leader changes, and delivers role and leader changes to the {@link LogListener}, in order
 * and on a single thread.
 */
public final class LogListenerNotifier {
  private static final Logger log = LoggerFactory.getLogger(LogListenerNotifier.class);

  private final LogListener listener;
  private final ExecutorService thread;
  private final LeaderChangeLogger leaderChanges;
  private RaftRoleLeaderAndTerm lastNotified = RaftRoleLeaderAndTerm.NONE;

  /**
   * @param inContact see {@link LeaderChangeLogger}
   */
  public LogListenerNotifier(
      LogListener listener, ExecutorService thread, String self, Predicate<String> inContact) {
    this.leaderChanges = new LeaderChangeLogger(self, inContact);
    this.listener = listener;
    this.thread = thread;
  }

  /**
   * Notifies the listener if the role, leader or term differs from the previous call. May be called
   * from any thread.
   */
  public void onRaftStateChanged(RaftRoleLeaderAndTerm current) {
    leaderChanges.logIfLeaderChanged(current);
    execute(() -> notifyListenerIfRoleOrLeaderChanged(current));
  }

  public void notifyHalted(String reason) {
    execute(() -> listener.halted(reason));
  }

  private void notifyListenerIfRoleOrLeaderChanged(RaftRoleLeaderAndTerm current) {
    RaftRoleLeaderAndTerm before = lastNotified;
    lastNotified = current;
    boolean isLeader = current.role() == Role.LEADER;
    if (current.role() != before.role() || isLeader && current.term() != before.term()) {
      listener.roleChanged(current.role(), current.term());
    }
    if (!Objects.equals(current.leader(), before.leader())
        || current.leader() != null && current.term() != before.term()) {
      listener.leaderChanged(current.leader(), current.term());
    }
  }

  private void execute(Runnable task) {
    try {
      thread.execute(
          () -> {
            try {
              task.run();
            } catch (RuntimeException e) {
              log.error("A listener for Raft state changes threw an exception.", e);
            }
          });
    } catch (RejectedExecutionException e) {
      log.debug("Dropping a Raft state notification because the Raft log is closed.", e);
    }
  }
}
