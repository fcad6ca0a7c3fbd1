package io.ssyncd.data;

import java.util.regex.Pattern;

/**
 * Where a set lies on this host.
 *
 * @param name the same on all members
 * @param live where programs find it on the leader: a ZFS dataset, or the path of a subvolume
 * @param copies where nobody writes: a dataset of that pool, or a directory of that mount. Made if
 *     it is missing; sets may share it
 */
public record Dataset(String name, FileSystem fileSystem, String live, String copies) {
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
      throw new IllegalArgumentException("a set's name has up to 48 letters, digits, _ and -");
    }
  }
}
