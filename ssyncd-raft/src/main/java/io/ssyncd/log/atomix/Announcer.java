package io.ssyncd.log.atomix;

import io.ssyncd.log.LogListener;
import io.ssyncd.log.Role;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Delivers role and leader changes to the {@link LogListener}, in order and on a single thread. */
final class Announcer {
  private static final Logger log = LoggerFactory.getLogger(Announcer.class);

  private final LogListener listener;
  private final ExecutorService thread;
  private View told = View.NONE;

  Announcer(LogListener listener, ExecutorService thread) {
    this.listener = listener;
    this.thread = thread;
  }

  /**
   * Notifies the listener if the role, leader or term differs from the previous call. May be called
   * from any thread.
   */
  void announce(View now) {
    execute(() -> tell(now));
  }

  void halted(String reason) {
    execute(() -> listener.halted(reason));
  }

  private void tell(View now) {
    View before = told;
    told = now;
    boolean leads = now.role() == Role.LEADER;
    if (now.role() != before.role() || leads && now.term() != before.term()) {
      listener.roleChanged(now.role(), now.term());
    }
    if (!Objects.equals(now.leader(), before.leader())
        || now.leader() != null && now.term() != before.term()) {
      listener.leaderChanged(now.leader(), now.term());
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
