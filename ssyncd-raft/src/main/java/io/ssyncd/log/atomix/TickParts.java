package io.ssyncd.log.atomix;

import io.ssyncd.log.RepeatedFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the Raft server's independent periodic tasks on the Raft thread. A failing task does not
 * prevent the later ones. Every failure is counted, but is logged at most once a minute per task.
 */
final class TickParts {
  private static final Logger log = LoggerFactory.getLogger(TickParts.class);

  private final LongAdder failed;
  private final List<Part> parts = new ArrayList<>();

  private record Part(String name, Runnable task, RepeatedFailure failures) {}

  /**
   * Creates an empty task list.
   *
   * @param failed incremented for each failure of a task
   */
  TickParts(LongAdder failed) {
    this.failed = failed;
  }

  /**
   * Adds a task that runs after the previously added ones.
   *
   * @param name the task's name for log messages
   */
  TickParts add(String name, Runnable task) {
    parts.add(new Part(name, task, new RepeatedFailure()));
    return this;
  }

  /** Runs all tasks once. Only the error that signals a halted member is propagated. */
  void run() {
    for (Part part : parts) {
      try {
        part.task().run();
      } catch (Halt.HaltedError e) {
        throw e;
      } catch (RuntimeException | Error e) {
        // An uncaught exception would cancel the periodic tick permanently.
        failed.increment();
        long times = part.failures().toSay(System.nanoTime());
        if (times > 0) {
          log.error(
              "The periodic Raft task \"{}\" failed unexpectedly (failures since the last report:"
                  + " {}).",
              part.name(),
              times,
              e);
        }
      }
    }
  }
}
