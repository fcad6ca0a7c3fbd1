package io.ssyncd.daemon.settings.internal;

import io.ssyncd.data.Dataset;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Validates the configured locations of ZFS datasets and btrfs subvolumes. Each dataset has a live
 * location, where applications write, and a replica location, where the received copies are stored.
 *
 * <p>These locations must not overlap with any other configured location, because a failover
 * renames and replaces an entire dataset. As an exception, several datasets may share one replica
 * location.
 */
final class DatasetLocationValidator {
  private static final Pattern COMPONENT = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.:-]*");

  /**
   * The maximum length of a configured ZFS dataset name. ZFS allows 255 characters, but ssyncd must
   * leave space to append the names of child datasets and snapshots.
   */
  private static final int MAX_ZFS_NAME_LENGTH = 128;

  private final ReplicatedPathValidator paths;

  /** The ZFS dataset names seen so far, by configuration key. */
  private final Map<String, String> datasets = new LinkedHashMap<>();

  private final Set<String> zfsCopies = new HashSet<>();
  private final Set<Path> btrfsCopies = new HashSet<>();

  DatasetLocationValidator(ReplicatedPathValidator paths) {
    this.paths = paths;
  }

  /**
   * Validates the dataset's writable location and the location of its replicas. Records any errors
   * in the given configuration section.
   */
  void validateLocations(Dataset dataset, ConfigSection section) {
    switch (dataset.fileSystem()) {
      case ZFS -> validateZfsLocations(dataset, section);
      case BTRFS -> validateBtrfsLocations(section);
    }
  }

  private void validateZfsLocations(Dataset dataset, ConfigSection section) {
    boolean live = validateAndRegisterZfsName(section, "zfs", dataset.liveLocation());
    boolean copies =
        !zfsCopies.add(dataset.replicaLocation())
            || validateAndRegisterZfsName(section, "copies", dataset.replicaLocation());
    if (live && copies) {
      String pool = dataset.liveLocation().substring(0, dataset.liveLocation().indexOf('/'));
      if (!dataset.replicaLocation().startsWith(pool + "/")) {
        section.wrong(
            "copies",
            "must be in the pool "
                + pool
                + ", because ssyncd renames a replica to put it into service, and ZFS cannot rename"
                + " across pools");
      }
    }
  }

  private boolean validateAndRegisterZfsName(ConfigSection section, String key, String name) {
    Optional<String> problem = findNameProblem(name);
    problem.ifPresentOrElse(
        why -> section.wrong(key, why), () -> datasets.put(section.qualifiedName(key), name));
    return problem.isEmpty();
  }

  private Optional<String> findNameProblem(String name) {
    List<String> components = List.of(name.split("/", -1));
    if (name.length() > MAX_ZFS_NAME_LENGTH
        || !components.stream().allMatch(COMPONENT.asMatchPredicate())) {
      return Optional.of(
          "must be POOL/DATASET with at most "
              + MAX_ZFS_NAME_LENGTH
              + " characters, where each name starts with a letter or digit and may also contain _"
              + " . : -, not \""
              + name
              + "\"");
    }
    if (components.size() == 1) {
      return Optional.of("is the root of a pool; specify a dataset below " + name);
    }
    return datasets.entrySet().stream()
        .filter(
            other ->
                isSameOrAncestor(name, other.getValue())
                    || isSameOrAncestor(other.getValue(), name))
        .map(other -> "overlaps with " + other.getKey() + ", " + other.getValue())
        .findFirst();
  }

  private static boolean isSameOrAncestor(String parent, String child) {
    return (child + "/").startsWith(parent + "/");
  }

  private void validateBtrfsLocations(ConfigSection section) {
    validateAndRegisterBtrfsPath(section, "btrfs");
    if (btrfsCopies.add(section.path("copies", ""))) {
      validateAndRegisterBtrfsPath(section, "copies");
    }
  }

  private void validateAndRegisterBtrfsPath(ConfigSection section, String key) {
    paths
        .validateAndRegisterReplicatedPath(
            section.qualifiedName(key), section.path(key, ""), Map.of())
        .ifPresent(why -> section.wrong(key, why));
  }
}
