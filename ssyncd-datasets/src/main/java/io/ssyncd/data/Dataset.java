package io.ssyncd.data;

import java.util.List;
import java.util.regex.Pattern;

/**
 * Where a set lies on this host.
 *
 * @param name the same on all members
 * @param live where programs find it on the leader: a ZFS dataset, or the path of a subvolume
 * @param copies where nobody writes: a dataset of that pool, or a directory of that mount. Made if
 *     it is missing; sets may share it
 * @param unreplicated the mount points and nested subvolumes that are known not to be replicated,
 *     relative to the set's directory
 */
public record Dataset(
    String name, FileSystem fileSystem, String live, String copies, List<String> unreplicated) {
  /** How many sets a member may have. */
  public static final int MOST_SETS = 16;

  /** How many ZFS datasets a set may consist of. */
  public static final int MOST_PARTS = 256;

  /** Without a dot: that divides it from the rest in the names of what is set aside. */
  public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]{0,47}");

  /** What keeps a set. */
  public enum FileSystem {
    ZFS,
    BTRFS
  }

  public Dataset {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "a dataset name must consist of 1 to 48 letters, digits, _ or -");
    }
    unreplicated = List.copyOf(unreplicated);
  }

  /** A set that is meant to be replicated completely. */
  public Dataset(String name, FileSystem fileSystem, String live, String copies) {
    this(name, fileSystem, live, copies, List.of());
  }

  /** Returns whether {@link #unreplicated} names a path, or a directory that contains it. */
  public boolean isKnownUnreplicated(String directory, String path) {
    return unreplicated.stream()
        .anyMatch(known -> (path + "/").startsWith(directory + "/" + known + "/"));
  }
}
