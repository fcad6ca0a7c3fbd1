package io.ssyncd.data.disk;

import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Caches the output of read-only {@code zfs} commands. One replication cycle repeats the same
 * queries many times, and each would start a process that reads all snapshots. Thread-safe.
 */
final class Listings {
  /**
   * Cached output expires quickly, because an operator may change the pool while a cycle waits for
   * hooks or for another member.
   */
  private static final Duration TRUSTED = Duration.ofSeconds(2);

  private final Map<List<String>, Listed> known = new HashMap<>();
  private boolean inSteps;

  private record Listed(List<String> lines, long atNanos) {}

  /** Runs a command whose output is not cached. */
  interface Look {
    List<String> at(List<String> command) throws IOException;
  }

  /**
   * Clears the cache at the start of a replication cycle or request. Caching is disabled until the
   * first call.
   */
  synchronized void beginStep() {
    inSteps = true;
    forget();
  }

  /** Clears the cache. Call this whenever the pool may have changed. */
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
