package io.ssyncd.files;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The contents that each edited path has had on this member since its base version. If an incoming
 * version has one of them, the local file is a later step of the same change, not a conflict.
 *
 * <p>The history is only a hint, and is kept in memory. Without it such a file is preserved and
 * reported like any conflict. Not thread-safe.
 */
public final class EditHistory {
  /** The oldest contents of a path are forgotten beyond this number. */
  static final int MAX_STEPS = 16;

  private final Map<String, List<TreeEntry>> steps = new HashMap<>();
  private final Set<String> deleted = new HashSet<>();

  /** Records the directory's present entries. Paths that are not edited are forgotten. */
  public void observe(Map<String, TreeEntry> base, Map<String, TreeEntry> local) {
    deleted.removeIf(path -> !base.containsKey(path) || base.get(path).equals(local.get(path)));
    base.keySet().stream().filter(path -> !local.containsKey(path)).forEach(deleted::add);
    steps.keySet().removeIf(path -> !local.containsKey(path) && !base.containsKey(path));
    steps.forEach((path, seen) -> forgetUpTo(base, path, seen));
    for (TreeEntry entry : local.values()) {
      if (Merge.sameContent(entry, base.get(entry.path()))) {
        steps.remove(entry.path());
        continue;
      }
      List<TreeEntry> seen = steps.computeIfAbsent(entry.path(), path -> new ArrayList<>());
      seen.removeIf(earlier -> Merge.sameContent(earlier, entry));
      seen.add(entry);
      if (seen.size() > MAX_STEPS) {
        seen.remove(0);
      }
    }
  }

  /** A version that returns to a step before the base is a new change. */
  private static void forgetUpTo(Map<String, TreeEntry> base, String path, List<TreeEntry> seen) {
    for (int at = seen.size() - 1; at >= 0; at--) {
      if (Merge.sameContent(seen.get(at), base.get(path))) {
        seen.subList(0, at + 1).clear();
        return;
      }
    }
  }

  /** Returns whether a path of the base has been missing here. */
  public boolean wasDeleted(String path) {
    return deleted.contains(path);
  }

  /** Returns whether the entry's path has had the entry's content. */
  boolean contains(TreeEntry entry) {
    return steps.getOrDefault(entry.path(), List.of()).stream()
        .anyMatch(seen -> Merge.sameContent(seen, entry));
  }
}
