package io.ssyncd.data;

import java.util.List;
import java.util.regex.Pattern;

/**
 * The configuration of one replicated dataset on this host.
 *
 * @param name the dataset's name, which is the same on all members
 * @param liveLocation where applications use the data on the leader: a ZFS dataset, or the path of
 *     a btrfs subvolume
 * @param replicaLocation where read-only replicas are stored: a ZFS dataset in the same pool, or a
 *     directory on the same mount. It is created if missing, and datasets may share it
 * @param unreplicatedPaths the mount points and nested subvolumes that are known not to be
 *     replicated, relative to the dataset's directory
 */
public record Dataset(
    String name,
    FileSystem fileSystem,
    String liveLocation,
    String replicaLocation,
    List<String> unreplicatedPaths) {
  /** The maximum number of replicated datasets on one member. */
  public static final int MAX_DATASETS = 16;

  /**
   * The maximum number of ZFS datasets (the top one and its descendants) in one replicated dataset.
   */
  public static final int MAX_PARTS = 256;

  /**
   * Matches valid dataset names. Dots are forbidden, because ssyncd derives further names by
   * appending a dot and a suffix. For example, it keeps unreplicated data of {@code www} as {@code
   * www.lost-7}.
   */
  public static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_-]{0,47}");

  public enum FileSystem {
    ZFS,
    BTRFS
  }

  public Dataset {
    if (!NAME_PATTERN.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "a dataset name must consist of 1 to 48 letters, digits, _ or -");
    }
    unreplicatedPaths = List.copyOf(unreplicatedPaths);
  }

  /**
   * Returns whether the configuration lists {@code path}, or one of its parent directories, in
   * {@link #unreplicatedPaths}.
   *
   * @param datasetRoot the dataset's top directory, to which the configured paths are relative
   */
  public boolean isConfiguredAsUnreplicated(String datasetRoot, String path) {
    return unreplicatedPaths.stream()
        .anyMatch(known -> (path + "/").startsWith(datasetRoot + "/" + known + "/"));
  }
}
