package io.ssyncd.data.disk;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What commands that only look have printed. One step asks the same a dozen times, and each time
 * would cost a process that reads all snapshots of a set. Thread-safe.
 */
final class Listings {
  /** A step may wait for hooks, or for another member, while an operator changes the pool. */
  private static final Duration TRUSTED = Duration.ofSeconds(2);

  private final Map<List<String>, Listed> known = new HashMap<>();
  private boolean inSteps;

  private record Listed(List<String> lines, long atNanos) {}

  /** Runs a command. */
  interface Look {
    List<String> at(List<String> command) throws IOException;
  }

  /** Nothing is remembered before the first. */
  synchronized void beginStep() {
    inSteps = true;
    forget();
  }

  /** Something may have changed. */
  synchronized void forget() {
    known.clear();
  }

  synchronized List<String> of(List<String> command, Look look) throws IOException {
    Listed last = inSteps ? known.get(command) : null;
    if (last == null || System.nanoTime() - last.atNanos() > TRUSTED.toNanos()) {
      last = new Listed(look.at(command), System.nanoTime());
      known.put(List.copyOf(command), last);
    }
    return last.lines();
  }
}
