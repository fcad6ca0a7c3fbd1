package io.ssyncd.data.disk;

import java.util.Collection;

/**
 * Generates and recognises the names of a dataset's preserved copies, such as {@code www.lost-7}
 * and then {@code www.lost-7-2}.
 */
record PreservedCopyNames(String datasetName) {
  boolean isPreservedCopyName(String name) {
    return name.matches(datasetName + "\\.(lost|gone)-[0-9-]+");
  }

  /**
   * Returns an unused name, such as {@code www.lost-7}, for data that is set aside for the
   * operator. Such data is kept because no other member may have it.
   */
  String newUnreplicatedCopyName(long epoch, Collection<String> usedNames) {
    return firstUnusedName(datasetName + ".lost-" + epoch, usedNames);
  }

  /**
   * Returns an unused name under which a standby keeps a child dataset that has been deleted on the
   * leader.
   */
  String newCopyNameForRemovedChildDataset(long epoch, Collection<String> usedNames) {
    return firstUnusedName(datasetName + ".gone-" + epoch, usedNames);
  }

  boolean isCopyNameForRemovedChildDataset(String name) {
    return isPreservedCopyName(name) && name.startsWith(datasetName + ".gone-");
  }

  private static String firstUnusedName(String preferredName, Collection<String> usedNames) {
    String name = preferredName;
    for (int i = 2; usedNames.contains(name); i++) {
      name = preferredName + "-" + i;
    }
    return name;
  }
}
