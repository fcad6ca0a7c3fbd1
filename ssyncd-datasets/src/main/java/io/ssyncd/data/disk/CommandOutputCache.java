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
final class CommandOutputCache {
  /**
   * How long cached command output is valid. The time is short, because an operator may change the
   * ZFS pool while replication waits for a hook script or for another member.
   */
  private static final Duration MAX_AGE = Duration.ofSeconds(2);

  private final Map<List<String>, CachedOutput> cache = new HashMap<>();
  private boolean enabled;

  private record CachedOutput(List<String> lines, long atNanos) {}

  /** Runs a command on a cache miss, and returns its output lines. */
  interface CommandRunner {
    List<String> run(List<String> command) throws IOException;
  }

  /**
   * Clears the cache, and enables caching if this is the first call. Called at the start of each
   * replication cycle and each request.
   */
  synchronized void clearAndEnable() {
    enabled = true;
    invalidate();
  }

  /** Call this whenever the pool may have changed. */
  synchronized void invalidate() {
    cache.clear();
  }

  synchronized List<String> getOrRun(List<String> command, CommandRunner runner)
      throws IOException {
    CachedOutput last = enabled ? cache.get(command) : null;
    if (last == null || System.nanoTime() - last.atNanos() > MAX_AGE.toNanos()) {
      last = new CachedOutput(runner.run(command), System.nanoTime());
      cache.put(List.copyOf(command), last);
    }
    return last.lines();
  }
}
