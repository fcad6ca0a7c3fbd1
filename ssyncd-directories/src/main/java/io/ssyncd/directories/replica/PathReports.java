package io.ssyncd.directories.replica;

import io.ssyncd.directories.DirectoryStatus.Failure;
import io.ssyncd.directories.RawPaths;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers a reason for each of a bounded number of paths, for the status. A scan finds them again
 * after a restart. Thread-safe.
 */
final class PathReports {
  static final int EXAMPLES = 10;
  private static final int MAX_PATHS = 10_000;

  private final NavigableMap<String, String> reasons = new TreeMap<>();
  private boolean overflowed;
  private boolean pathRemoved;

  synchronized void put(String path, String reason) {
    if (reasons.size() < MAX_PATHS || reasons.containsKey(path)) {
      reasons.put(path, reason);
    } else {
      overflowed = true;
    }
  }

  synchronized @Nullable String get(String path) {
    return reasons.get(path);
  }

  synchronized void remove(String path) {
    pathRemoved |= reasons.remove(path) != null;
  }

  synchronized void removeBelow(String path) {
    Map<String, String> below = reasons.subMap(path + "/", path + "0");
    pathRemoved |= !below.isEmpty();
    below.clear();
  }

  /** Returns whether a path was removed since the last call. */
  synchronized boolean getAndClearPathRemoved() {
    boolean result = pathRemoved;
    pathRemoved = false;
    return result;
  }

  synchronized boolean hasOverflowed() {
    return overflowed;
  }

  /** Returns true once after the list, which had dropped paths, has become empty. */
  synchronized boolean needsScan() {
    boolean needed = overflowed && reasons.isEmpty();
    overflowed &= !needed;
    return needed;
  }

  synchronized List<String> paths() {
    return List.copyOf(reasons.keySet());
  }

  synchronized int size() {
    return reasons.size();
  }

  synchronized List<Failure> examples() {
    return reasons.entrySet().stream()
        .limit(EXAMPLES)
        .map(each -> new Failure(RawPaths.display(each.getKey()), each.getValue()))
        .toList();
  }
}
