package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.roles.LeaderRole;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/**
 * What Atomix' leader does by itself when it is time, and has no public way to be asked for. To be
 * called on the server's thread, while it leads.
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

  /** Commits what a majority holds. */
  void commit() {
    try {
      commit.invoke(appender.get(role.get(context)));
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Error error) {
        throw error; // A member that has halted says so by one.
      }
      throw new IllegalStateException(e.getCause());
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
