package io.ssyncd.files;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One file, directory or link of a tree.
 *
 * @param path relative, its parts joined by slashes
 * @param mode permissions alone, such as 0640; never setuid or setgid
 * @param owner the user's name: hosts number users differently
 * @param group the group's name
 * @param modifiedMs of a file, in milliseconds since 1970, else 0; no part of what makes trees
 *     equal
 * @param size of a file, else 0
 * @param hash of a file's contents, else null
 * @param target of a link, as it is written there, else null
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

  /** What there can be in a set. Names and order are in manifests. */
  public enum Type {
    DIRECTORY,
    FILE,
    LINK
  }

  /** Whether it is the same but for its time. */
  public boolean matches(@Nullable TreeEntry other) {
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
