package io.ssyncd.testkit.site;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Runs blocking actions on their own threads, so that hosts and sites act at the same time. */
final class Tasks {
  interface Task {
    void run() throws IOException, InterruptedException;
  }

  interface Action<T> {
    void apply(T target) throws IOException, InterruptedException;
  }

  private Tasks() {}

  static CompletableFuture<Void> start(Task task) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            task.run();
          } catch (IOException | InterruptedException e) {
            throw new CompletionException(e);
          }
        },
        runnable -> new Thread(runnable, "site-task").start());
  }

  /** Returns or throws only when the action has ended for all targets. */
  static <T> void forAll(List<T> targets, Action<T> action) {
    CompletableFuture.allOf(
            targets.stream()
                .map(target -> start(() -> action.apply(target)))
                .toArray(CompletableFuture<?>[]::new))
        .join();
  }
}
