package io.ssyncd.files;

import io.ssyncd.files.TreeEntry.Type;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Merges an incoming version into a member's directory with a three-way merge, path by path.
 *
 * <p>Merging a partly updated directory again gives the same result, so an interrupted installation
 * can be repeated.
 *
 * <p>If one side changes a file's content and the other its owner or mode, both changes apply. If
 * both change the owner or mode, the side that also changed the content wins, or else the published
 * side. A group or world permission that either side removed stays removed, and a path that both
 * sides created gets only those that both allow. An edit wins against a deletion. A change between
 * file and directory conflicts with an edit of that path.
 */
public final class ThreeWayMerge {
  private static final int GROUP_AND_OTHERS = 0077;

  private ThreeWayMerge() {}

  /**
   * Returns what the directory should hold: the incoming version, plus the local edits that do not
   * conflict with it. The incoming version wins a conflict, and an edit wins against a deletion.
   *
   * @param base the version that the directory held last
   * @param local the directory's current entries
   */
  public static Manifest mergeTrees(
      Map<String, TreeEntry> base,
      Map<String, TreeEntry> local,
      Map<String, TreeEntry> incoming,
      LocalEditHistory history) {
    Set<String> paths = new HashSet<>(local.keySet());
    paths.addAll(incoming.keySet());
    Map<String, TreeEntry> merged = new HashMap<>();
    for (String path : paths) {
      TreeEntry entry = mergeEntry(base.get(path), local.get(path), incoming.get(path), history);
      if (entry != null) {
        merged.put(path, entry);
      }
    }
    // Restore the parent directories of each entry that the incoming version changed, even if they
    // were deleted or replaced locally.
    for (TreeEntry entry : incoming.values()) {
      if (!hasSameContent(entry, base.get(entry.path()))
          && hasSameContent(entry, merged.get(entry.path()))) {
        for (String at = FileSetContentValidator.parentPath(entry.path());
            !at.isEmpty();
            at = FileSetContentValidator.parentPath(at)) {
          if (!isDirectory(merged.get(at))) {
            merged.put(at, Objects.requireNonNull(incoming.get(at)));
          }
        }
      }
    }
    // Make the merged tree consistent. Drop an entry if one of its parent directories has become a
    // file or link. Otherwise add any parent directories that the entry lacks.
    for (String path : List.copyOf(merged.keySet())) {
      if (hasNonDirectoryAncestor(path, merged)) {
        merged.remove(path);
      } else {
        for (String at = FileSetContentValidator.parentPath(path);
            !at.isEmpty();
            at = FileSetContentValidator.parentPath(at)) {
          merged.computeIfAbsent(at, up -> local.getOrDefault(up, incoming.get(up)));
        }
      }
    }
    return Manifest.of(merged.values());
  }

  private static @Nullable TreeEntry mergeEntry(
      @Nullable TreeEntry base,
      @Nullable TreeEntry local,
      @Nullable TreeEntry incoming,
      LocalEditHistory history) {
    boolean keepsLocal =
        !hasSameContent(local, base)
            && !hasSameContent(local, incoming)
            && (incoming == null
                || hasSameContent(incoming, base)
                || history.containsEditWithSameContent(incoming));
    TreeEntry content = keepsLocal ? local : incoming;
    if (local == null || incoming == null || content == null || local.type() != incoming.type()) {
      return content;
    }
    if (base == null || base.type() != content.type()) {
      // This path was created both locally and in the incoming version. If the contents differ, the
      // winning file keeps its own mode. If they are equal, use the incoming mode without granting
      // group or others any new access: local 0640 and incoming 0755 give 0740.
      return hasSameContent(local, incoming)
          ? withOwnerAndModeOf(content, incoming, GROUP_AND_OTHERS & ~local.mode())
          : content;
    }
    // Take owner, group and mode all from one side, because a mix could grant access that neither
    // side allowed. Use the local attributes if the incoming version left them unchanged. If both
    // sides changed them, use the side whose content is kept.
    boolean accessChangedLocally = keepsLocal && !hasSameOwnerAndMode(local, base);
    TreeEntry access =
        accessChangedLocally || hasSameOwnerAndMode(incoming, base) ? local : incoming;
    int revoked = GROUP_AND_OTHERS & base.mode() & ~(local.mode() & incoming.mode());
    return withOwnerAndModeOf(content, access, revoked);
  }

  /**
   * Returns a copy of {@code contentSource} that has the owner, group and mode of {@code
   * ownerAndModeSource}.
   *
   * @param modeBitsToClear the permission bits to clear, because the local or the incoming change
   *     has removed them
   */
  private static TreeEntry withOwnerAndModeOf(
      TreeEntry contentSource, TreeEntry ownerAndModeSource, int modeBitsToClear) {
    return new TreeEntry(
        contentSource.path(),
        contentSource.type(),
        ownerAndModeSource.mode() & ~modeBitsToClear,
        ownerAndModeSource.owner(),
        ownerAndModeSource.group(),
        contentSource.modifiedMs(),
        contentSource.size(),
        contentSource.hash(),
        contentSource.target());
  }

  /**
   * Returns whether both entries are null, or have the same type and the same content hash or link
   * target.
   */
  public static boolean hasSameContent(@Nullable TreeEntry one, @Nullable TreeEntry other) {
    if (one == null || other == null) {
      return one == null && other == null;
    }
    return one.type() == other.type()
        && Objects.equals(one.hash(), other.hash())
        && Objects.equals(one.target(), other.target());
  }

  private static boolean hasSameOwnerAndMode(TreeEntry one, TreeEntry other) {
    return one.mode() == other.mode()
        && one.owner().equals(other.owner())
        && one.group().equals(other.group());
  }

  private static boolean isDirectory(@Nullable TreeEntry entry) {
    return entry != null && entry.type() == Type.DIRECTORY;
  }

  private static boolean hasNonDirectoryAncestor(String path, Map<String, TreeEntry> entries) {
    for (String at = FileSetContentValidator.parentPath(path);
        !at.isEmpty();
        at = FileSetContentValidator.parentPath(at)) {
      if (entries.containsKey(at) && !isDirectory(entries.get(at))) {
        return true;
      }
    }
    return false;
  }
}
