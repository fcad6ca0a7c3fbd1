package io.ssyncd.files;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One file, directory or symbolic link in a file set.
 *
 * @param path the relative path, separated by slashes
 * @param mode the permission bits, such as 0640; never setuid or setgid
 * @param owner the user name, because numeric IDs differ between hosts
 * @param group the group name
 * @param modifiedMs a file's modification time in milliseconds since 1970, otherwise 0; ignored
 *     when directories are compared
 * @param size a file's size, otherwise 0
 * @param hash the hash of a file's contents, otherwise null
 * @param target a link's unresolved target, otherwise null
 */
public record TreeEntry(
    String path,
    Type type,
    int mode,
    String owner,
    String group,
    long modifiedMs,
    long size,
    @Nullable Hash hash,
    @Nullable String target) {

  /**
   * The entry types that a file set supports. Do not rename or reorder the constants, because
   * manifests depend on them.
   */
  public enum Type {
    DIRECTORY,
    FILE,
    LINK
  }

  public boolean equalsIgnoringTime(@Nullable TreeEntry other) {
    return other != null
        && path.equals(other.path)
        && type == other.type
        && mode == other.mode
        && owner.equals(other.owner)
        && group.equals(other.group)
        && size == other.size
        && Objects.equals(hash, other.hash)
        && Objects.equals(target, other.target);
  }
}
