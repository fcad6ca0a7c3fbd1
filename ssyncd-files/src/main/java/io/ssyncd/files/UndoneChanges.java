package io.ssyncd.files;

import io.ssyncd.files.TreeEntry.Type;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds local deletions and changes of owner or mode that the installation of a version has
 * reverted. Such changes have no content to save in a conflict copy.
 */
public final class UndoneChanges {
  /** The text that describes the state of a deleted path, in place of its mode and owner. */
  public static final String DELETED = "deleted";

  private static final int OWNER_BITS = 0700;

  private UndoneChanges() {}

  /**
   * Finds the local deletions, owner changes and mode changes that installing a version has
   * reverted.
   *
   * @param base the entries before the local changes
   * @param edited the entries after the local changes
   * @param result the entries after the installation
   * @return each affected path, with a description of its state in {@code edited}
   */
  public static SortedMap<String, String> findRevertedChanges(
      Map<String, TreeEntry> base, Map<String, TreeEntry> edited, Map<String, TreeEntry> result) {
    SortedMap<String, String> undone = new TreeMap<>();
    for (TreeEntry now : result.values()) {
      TreeEntry before = base.get(now.path());
      TreeEntry wanted = edited.get(now.path());
      if (wanted == null
          ? before != null && before.type() == now.type()
          : isOwnerOrModeChangeLost(before, wanted, now)) {
        undone.put(now.path(), describeOwnerAndMode(wanted));
      }
    }
    // When a deleted file is restored, do not also report its restored parent directories.
    for (Map.Entry<String, String> each : Map.copyOf(undone).entrySet()) {
      undone.remove(TreeRules.parentPath(each.getKey()), DELETED);
    }
    return undone;
  }

  private static boolean isOwnerOrModeChangeLost(
      @Nullable TreeEntry before, TreeEntry wanted, TreeEntry now) {
    if (wanted.type() != now.type()) {
      return false;
    }
    int lostBits = wanted.mode() ^ now.mode();
    boolean lostOwner = !wanted.owner().equals(now.owner());
    boolean lostGroup = !wanted.group().equals(now.group());
    if (before == null || before.type() != wanted.type()) {
      // A user created this path locally. If the installation replaced its content, return false,
      // because the file's backup also preserves its owner and mode. Otherwise return whether the
      // installation changed its owner, group or mode. Ignore permissions that were removed from
      // group or others, because the three-way merge removes those deliberately.
      return ThreeWayMerge.hasSameContent(wanted, now)
          && (lostOwner || lostGroup || (lostBits & (OWNER_BITS | now.mode())) != 0);
    }
    return (lostBits & (before.mode() ^ wanted.mode())) != 0
        || (lostOwner && !wanted.owner().equals(before.owner()))
        || (lostGroup && !wanted.group().equals(before.group()));
  }

  /**
   * Describes an entry by its mode and owner, or returns {@link #DELETED} for null. The text is
   * stored on disk, compared and shown to operators.
   */
  public static String describeOwnerAndMode(@Nullable TreeEntry entry) {
    return entry == null
        ? DELETED
        : describeOwnerAndMode(
            entry.type() == Type.LINK, entry.mode(), entry.owner(), entry.group());
  }

  /**
   * Describes an existing path by its mode and owner, in the format of {@link
   * #describeOwnerAndMode(TreeEntry)}.
   */
  public static String describeOwnerAndMode(boolean link, int mode, String owner, String group) {
    return (link ? "" : String.format(Locale.ROOT, "mode %04o and ", mode))
        + "owner "
        + owner
        + ":"
        + group;
  }
}
