package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.roles.LeaderRole;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/**
 * Calls private methods of Atomix's leader through reflection. Must be used on the Raft thread
 * while this member is the leader.
 */
public final class AtomixLeaderInternals {
  private final RaftContext context;
  private final Field appenderField;
  private final Method commitMethod;
  private final Method completeMethod;
  private final Method appendMethod;
  private final Method cancelTimerMethod;

  public AtomixLeaderInternals(RaftContext context) {
    this.context = context;
    try {
      appenderField = LeaderRole.class.getDeclaredField("appender");
      commitMethod = appenderField.getType().getDeclaredMethod("commitEntries");
      completeMethod =
          appenderField.getType().getDeclaredMethod("completeCommits", long.class, long.class);
      appendMethod =
          appenderField.getType().getDeclaredMethod("appendEntries", RaftMemberContext.class);
      cancelTimerMethod = LeaderRole.class.getDeclaredMethod("cancelAppendTimer");
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
    appenderField.setAccessible(true);
    commitMethod.setAccessible(true);
    completeMethod.setAccessible(true);
    appendMethod.setAccessible(true);
    cancelTimerMethod.setAccessible(true);
  }

  /** Commits the entries that a majority has stored. */
  void commitReplicatedEntries() {
    invoke(() -> commitMethod.invoke(appenderField.get(context.getRaftRole())));
  }

  /** Sets the commit index, and resumes the requests that wait for it. */
  public void commitUpTo(long index) {
    long previous = context.setCommitIndex(index);
    if (context.getRole() == RaftServer.Role.LEADER) {
      invoke(
          () -> completeMethod.invoke(appenderField.get(context.getRaftRole()), previous, index));
    }
  }

  /** Sends a member the entries that it lacks, or a heartbeat if it lacks none. */
  void sendAppend(RaftMemberContext member) {
    invoke(() -> appendMethod.invoke(appenderField.get(context.getRaftRole()), member));
  }

  /** Stops Atomix's own heartbeats for the rest of this term. */
  void cancelHeartbeatTimer() {
    invoke(() -> cancelTimerMethod.invoke(context.getRaftRole()));
  }

  private interface ReflectiveCall {
    void run() throws InvocationTargetException, IllegalAccessException;
  }

  private static void invoke(ReflectiveCall call) {
    try {
      call.run();
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Error error) {
        // Rethrow the Error itself instead of wrapping it in an exception. It signals that this
        // member has halted after a fatal error.
        throw error;
      }
      throw new IllegalStateException(e.getCause());
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
