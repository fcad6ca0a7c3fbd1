package io.ssyncd.log.atomix.base;

import io.ssyncd.log.concurrent.RepeatedFailure;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the Raft server's independent periodic tasks on the Raft thread. A failing task does not
 * prevent the later ones. Every failure is counted, but is logged at most once a minute per task.
 */
public final class PeriodicRaftTasks {
  private static final Logger log = LoggerFactory.getLogger(PeriodicRaftTasks.class);

  private final LongAdder failureCounter;
  private final List<NamedTask> tasks = new ArrayList<>();

  private record NamedTask(String name, Runnable task, RepeatedFailure failures) {}

  /**
   * @param failureCounter incremented for each failure of a task
   */
  public PeriodicRaftTasks(LongAdder failureCounter) {
    this.failureCounter = failureCounter;
  }

  /**
   * Adds a task that runs after the previously added ones.
   *
   * @param name the task's name for log messages
   */
  public PeriodicRaftTasks add(String name, Runnable task) {
    tasks.add(new NamedTask(name, task, new RepeatedFailure()));
    return this;
  }

  /**
   * Runs all tasks once. A task's failure is caught and counted, except for {@link
   * FatalErrorHandler.HaltedError}, which is rethrown because the member has stopped permanently.
   */
  public void run() {
    for (NamedTask namedTask : tasks) {
      try {
        namedTask.task().run();
      } catch (FatalErrorHandler.HaltedError e) {
        throw e;
      } catch (RuntimeException | Error e) {
        // Catch every failure, because an uncaught exception would cancel all future runs of the
        // periodic tasks.
        failureCounter.increment();
        long failureCount = namedTask.failures().toSay(System.nanoTime());
        if (failureCount > 0) {
          log.error(
              "The periodic Raft task \"{}\" failed unexpectedly (failures since the last report:"
                  + " {}).",
              namedTask.name(),
              failureCount,
              e);
        }
      }
    }
  }
}
