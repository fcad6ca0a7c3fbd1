package io.ssyncd.files;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Remembers the successive contents of each locally edited file, to avoid false conflicts. For
 * example, a user saves content A and then B. If a version with content A now arrives, the history
 * shows that B is the later edit, so B is kept without a conflict.
 *
 * <p>The history starts at the installed (base) version, and exists only in memory. If it is lost,
 * B is backed up as a conflict copy and reported instead. Not thread-safe.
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
        (path, seen) -> discardEditsUpToInstalledVersion(installedEntries, path, seen));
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
   * Drops the installed content, and everything older, from a file's edit history. For example, if
   * a user saved A, B and C, and a version with B is installed, only C remains. A later version
   * that reverts the file to A is thus treated as a new change, not as an edit that C has
   * superseded.
   */
  private static void discardEditsUpToInstalledVersion(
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
  boolean containsEditWithSameContent(TreeEntry entry) {
    return historyByPath.getOrDefault(entry.path(), List.of()).stream()
        .anyMatch(seen -> ThreeWayMerge.hasSameContent(seen, entry));
  }
}
