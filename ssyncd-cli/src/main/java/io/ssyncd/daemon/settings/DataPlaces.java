package io.ssyncd.daemon.settings;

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
 * Validates the locations of datasets. A dataset is renamed and replaced as a whole, so no other
 * configured location may overlap with the dataset or its replica location. Several datasets may
 * share one replica location.
 */
final class DataPlaces {
  private static final Pattern COMPONENT = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.:-]*");

  /**
   * ZFS allows 255 characters. The remainder is reserved for the names of child datasets and
   * snapshots.
   */
  private static final int MOST_ZFS_CHARS = 128;

  private final SetPlaces paths;

  /** The ZFS dataset names seen so far, by configuration key. */
  private final Map<String, String> datasets = new LinkedHashMap<>();

  private final Set<String> zfsCopies = new HashSet<>();
  private final Set<Path> btrfsCopies = new HashSet<>();

  DataPlaces(SetPlaces paths) {
    this.paths = paths;
  }

  /** Validates the dataset's locations, and records any errors in the section. */
  void check(Dataset set, Section section) {
    switch (set.fileSystem()) {
      case ZFS -> zfs(set, section);
      case BTRFS -> btrfs(section);
    }
  }

  private void zfs(Dataset set, Section section) {
    boolean live = takeDataset(section, "zfs", set.live());
    boolean copies = !zfsCopies.add(set.copies()) || takeDataset(section, "copies", set.copies());
    if (live && copies) {
      String pool = set.live().substring(0, set.live().indexOf('/'));
      if (!set.copies().startsWith(pool + "/")) {
        section.wrong(
            "copies",
            "must be in the pool "
                + pool
                + ", because ssyncd renames a replica to put it into service, and ZFS cannot rename"
                + " across pools");
      }
    }
  }

  private boolean takeDataset(Section section, String key, String name) {
    Optional<String> objection = objection(name);
    objection.ifPresentOrElse(
        why -> section.wrong(key, why), () -> datasets.put(section.name(key), name));
    return objection.isEmpty();
  }

  private Optional<String> objection(String name) {
    List<String> components = List.of(name.split("/", -1));
    if (name.length() > MOST_ZFS_CHARS
        || !components.stream().allMatch(COMPONENT.asMatchPredicate())) {
      return Optional.of(
          "must be POOL/DATASET with at most "
              + MOST_ZFS_CHARS
              + " characters, where each name starts with a letter or digit and may also contain _"
              + " . : -, not \""
              + name
              + "\"");
    }
    if (components.size() == 1) {
      return Optional.of("is the root of a pool; specify a dataset below " + name);
    }
    return datasets.entrySet().stream()
        .filter(other -> holds(name, other.getValue()) || holds(other.getValue(), name))
        .map(other -> "overlaps with " + other.getKey() + ", " + other.getValue())
        .findFirst();
  }

  private static boolean holds(String parent, String child) {
    return (child + "/").startsWith(parent + "/");
  }

  private void btrfs(Section section) {
    takePath(section, "btrfs");
    if (btrfsCopies.add(section.path("copies", ""))) {
      takePath(section, "copies");
    }
  }

  private void takePath(Section section, String key) {
    paths
        .take(section.name(key), section.path(key, ""), Map.of())
        .ifPresent(why -> section.wrong(key, why));
  }
}
