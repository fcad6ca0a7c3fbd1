package io.ssyncd.files;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Remembers the contents that each locally edited path has had since the installed (base) version.
 * If an incoming version has one of these contents, the user has merely continued editing the file
 * since then. The local file is then kept, and does not count as a conflict.
 *
 * <p>The history is only a hint, and exists only in memory. If it is lost, such a file is saved as
 * a conflict copy and reported. Not thread-safe.
 */
public final class LocalEditHistory {
  /**
   * The maximum number of successive contents that are remembered for one edited file. The oldest
   * is dropped first.
   */
  static final int MAX_HISTORY_PER_PATH = 16;

  private final Map<String, List<TreeEntry>> historyByPath = new HashMap<>();
  private final Set<String> deleted = new HashSet<>();

  /**
   * Adds the current content of each locally edited file to that file's history. Discards the
   * history of files that equal the installed version, {@code installedEntries}.
   */
  public void recordLocalEditsAndDeletions(
      Map<String, TreeEntry> installedEntries, Map<String, TreeEntry> localEntries) {
    deleted.removeIf(
        path ->
            !installedEntries.containsKey(path)
                || installedEntries.get(path).equals(localEntries.get(path)));
    installedEntries.keySet().stream()
        .filter(path -> !localEntries.containsKey(path))
        .forEach(deleted::add);
    historyByPath
        .keySet()
        .removeIf(path -> !localEntries.containsKey(path) && !installedEntries.containsKey(path));
    historyByPath.forEach(
        (path, seen) -> trimHistoryThroughInstalledContent(installedEntries, path, seen));
    for (TreeEntry entry : localEntries.values()) {
      if (ThreeWayMerge.hasSameContent(entry, installedEntries.get(entry.path()))) {
        historyByPath.remove(entry.path());
        continue;
      }
      List<TreeEntry> seen = historyByPath.computeIfAbsent(entry.path(), path -> new ArrayList<>());
      seen.removeIf(earlier -> ThreeWayMerge.hasSameContent(earlier, entry));
      seen.add(entry);
      if (seen.size() > MAX_HISTORY_PER_PATH) {
        seen.remove(0);
      }
    }
  }

  /**
   * Drops the oldest entries of a path's edit history, up to and including the one that equals the
   * installed version. If a later version reverts the file to a dropped entry, the revert then
   * counts as a new change. It would otherwise be mistaken for an earlier state of the local edit.
   */
  private static void trimHistoryThroughInstalledContent(
      Map<String, TreeEntry> installedEntries, String path, List<TreeEntry> observedEntries) {
    for (int at = observedEntries.size() - 1; at >= 0; at--) {
      if (ThreeWayMerge.hasSameContent(observedEntries.get(at), installedEntries.get(path))) {
        observedEntries.subList(0, at + 1).clear();
        return;
      }
    }
  }

  /** Returns whether a path of the base version was observed to be deleted on this member. */
  public boolean wasDeleted(String path) {
    return deleted.contains(path);
  }

  /**
   * Returns whether the local file at the entry's path had the same content as the entry at some
   * time since the base version was installed.
   */
  boolean wasContentSeenLocallySinceBaseVersion(TreeEntry entry) {
    return historyByPath.getOrDefault(entry.path(), List.of()).stream()
        .anyMatch(seen -> ThreeWayMerge.hasSameContent(seen, entry));
  }
}
