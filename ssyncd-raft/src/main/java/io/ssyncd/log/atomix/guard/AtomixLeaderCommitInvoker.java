package io.ssyncd.log.atomix.guard;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.roles.LeaderRole;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/**
 * Calls the private commit logic of Atomix's leader through reflection. Must be used on the Raft
 * thread while this member is the leader.
 */
final class AtomixLeaderCommitInvoker {
  private final RaftContext context;
  private final Field roleField;
  private final Field appenderField;
  private final Method commitMethod;

  AtomixLeaderCommitInvoker(RaftContext context) {
    this.context = context;
    try {
      roleField = RaftContext.class.getDeclaredField("role");
      appenderField = LeaderRole.class.getDeclaredField("appender");
      commitMethod = appenderField.getType().getDeclaredMethod("commitEntries");
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
    roleField.setAccessible(true);
    appenderField.setAccessible(true);
    commitMethod.setAccessible(true);
  }

  /** Commits the entries that a majority has stored. */
  void commitReplicatedEntries() {
    try {
      commitMethod.invoke(appenderField.get(roleField.get(context)));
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
