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
public final class RevertedLocalChanges {
  /** The text that describes the state of a deleted path, in place of its mode and owner. */
  public static final String DELETED = "deleted";

  private static final int OWNER_BITS = 0700;

  private RevertedLocalChanges() {}

  /**
   * Finds the local deletions, owner changes and mode changes that installing a version has
   * reverted.
   *
   * @param beforeLocalEdits the entries before the local changes
   * @param afterLocalEdits the entries after the local changes
   * @param afterInstall the entries after the installation
   * @return each affected path, with a description of its state in {@code afterLocalEdits}
   */
  public static SortedMap<String, String> findRevertedDeletionsAndMetadataEdits(
      Map<String, TreeEntry> beforeLocalEdits,
      Map<String, TreeEntry> afterLocalEdits,
      Map<String, TreeEntry> afterInstall) {
    SortedMap<String, String> undone = new TreeMap<>();
    for (TreeEntry now : afterInstall.values()) {
      TreeEntry before = beforeLocalEdits.get(now.path());
      TreeEntry wanted = afterLocalEdits.get(now.path());
      if (wanted == null
          ? before != null && before.type() == now.type()
          : wasOwnerOrModeEditReverted(before, wanted, now)) {
        undone.put(now.path(), describeOwnerAndMode(wanted));
      }
    }
    // When a deleted file is restored, do not also report its restored parent directories.
    for (Map.Entry<String, String> each : Map.copyOf(undone).entrySet()) {
      undone.remove(FileSetContentValidator.parentPath(each.getKey()), DELETED);
    }
    return undone;
  }

  private static boolean wasOwnerOrModeEditReverted(
      @Nullable TreeEntry beforeLocalEdit, TreeEntry afterLocalEdit, TreeEntry afterInstall) {
    if (afterLocalEdit.type() != afterInstall.type()) {
      return false;
    }
    int lostBits = afterLocalEdit.mode() ^ afterInstall.mode();
    boolean lostOwner = !afterLocalEdit.owner().equals(afterInstall.owner());
    boolean lostGroup = !afterLocalEdit.group().equals(afterInstall.group());
    if (beforeLocalEdit == null || beforeLocalEdit.type() != afterLocalEdit.type()) {
      // A user created this path locally. Report it if the installation changed its owner, group or
      // mode, with two exceptions. If the content was replaced too, the backup (conflict copy)
      // already has the user's attributes. If group or others merely lost permissions,
      // ThreeWayMerge removed them deliberately.
      return ThreeWayMerge.hasSameContent(afterLocalEdit, afterInstall)
          && (lostOwner || lostGroup || (lostBits & (OWNER_BITS | afterInstall.mode())) != 0);
    }
    return (lostBits & (beforeLocalEdit.mode() ^ afterLocalEdit.mode())) != 0
        || (lostOwner && !afterLocalEdit.owner().equals(beforeLocalEdit.owner()))
        || (lostGroup && !afterLocalEdit.group().equals(beforeLocalEdit.group()));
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
