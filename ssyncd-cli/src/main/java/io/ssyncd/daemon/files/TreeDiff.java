package io.ssyncd.daemon.files;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares two directory trees. Timestamps are ignored, because a timestamp change does not create
 * a new version.
 */
final class TreeDiff {
  private TreeDiff() {}

  /**
   * The old and new state of one path. {@code before} is null if the path was added, and {@code
   * after} is null if the path was removed.
   */
  record Change(@Nullable TreeEntry before, @Nullable TreeEntry after) {
    String path() {
      return Objects.requireNonNull(after == null ? before : after).path();
    }

    /** Returns {@code added}, {@code removed} or {@code changed}. */
    String changeType() {
      return before == null ? "added" : after == null ? "removed" : "changed";
    }

    /**
     * Returns the names of the attributes that differ. The list is empty if the path was added or
     * removed.
     */
    List<String> changedAttributes() {
      List<String> attributes = new ArrayList<>();
      if (before != null && after != null) {
        addAttributeNameIfChanged(attributes, "type", before.type(), after.type());
        addAttributeNameIfChanged(attributes, "content", before.hash(), after.hash());
        addAttributeNameIfChanged(attributes, "target", before.target(), after.target());
        addAttributeNameIfChanged(attributes, "mode", before.mode(), after.mode());
        addAttributeNameIfChanged(attributes, "owner", before.owner(), after.owner());
        addAttributeNameIfChanged(attributes, "group", before.group(), after.group());
      }
      return attributes;
    }

    private static void addAttributeNameIfChanged(
        List<String> changedAttributes,
        String name,
        @Nullable Object before,
        @Nullable Object after) {
      if (!Objects.equals(before, after)) {
        changedAttributes.add(name);
      }
    }
  }

  /** Returns the changes between two manifests, sorted by path. */
  static List<Change> findChanges(Manifest before, Manifest after) {
    Map<String, TreeEntry> old = new TreeMap<>();
    before.entries().forEach(entry -> old.put(entry.path(), entry));
    List<Change> changes = new ArrayList<>();
    for (TreeEntry entry : after.entries()) {
      TreeEntry previous = old.remove(entry.path());
      if (entriesDiffer(previous, entry)) {
        changes.add(new Change(previous, entry));
      }
    }
    old.values().forEach(gone -> changes.add(new Change(gone, null)));
    changes.sort(Comparator.comparing(Change::path));
    return changes;
  }

  /**
   * Returns whether two states of a path differ, where null means that the path does not exist.
   * Timestamps are ignored.
   */
  static boolean entriesDiffer(@Nullable TreeEntry one, @Nullable TreeEntry other) {
    if (one == null || other == null) {
      return one != null || other != null;
    }
    return !new Change(one, other).changedAttributes().isEmpty();
  }
}
