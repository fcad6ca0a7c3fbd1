package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.roles.LeaderRole;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/**
 * Calls the private commit logic of Atomix's leader through reflection. Must be used on the Raft
 * thread while this member is the leader.
 */
final class LeaderAppends {
  private final RaftContext context;
  private final Field role;
  private final Field appender;
  private final Method commit;

  LeaderAppends(RaftContext context) {
    this.context = context;
    try {
      role = RaftContext.class.getDeclaredField("role");
      appender = LeaderRole.class.getDeclaredField("appender");
      commit = appender.getType().getDeclaredMethod("commitEntries");
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
    role.setAccessible(true);
    appender.setAccessible(true);
    commit.setAccessible(true);
  }

  /** Commits the entries that a majority has stored. */
  void commit() {
    try {
      commit.invoke(appender.get(role.get(context)));
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Error error) {
        throw error; // Propagate errors unchanged, because a halted member signals the halt with an
                     // Error.
      }
      throw new IllegalStateException(e.getCause());
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
