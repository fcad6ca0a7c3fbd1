package io.ssyncd.data.disk;

import java.util.Collection;

/**
 * Generates and recognises the names of preserved copies, which are backups of data that ssyncd
 * would otherwise overwrite or delete. An example is {@code www.lost-7}, or {@code www.lost-7-2} if
 * that name is taken.
 */
record PreservedCopyNames(String datasetName) {
  boolean isPreservedCopyName(String name) {
    return name.matches(datasetName + "\\.(lost|gone)-[0-9-]+");
  }

  /**
   * Returns an unused name, such as {@code www.lost-7}, for a preserved copy of data that may exist
   * only on this member.
   */
  String nameForUnreplicatedData(long epoch, Collection<String> usedNames) {
    return firstUnusedName(datasetName + ".lost-" + epoch, usedNames);
  }

  /**
   * Returns an unused name under which a standby keeps a child dataset that has been deleted on the
   * leader.
   */
  String nameForRemovedChildDataset(long epoch, Collection<String> usedNames) {
    return firstUnusedName(datasetName + ".gone-" + epoch, usedNames);
  }

  boolean isCopyOfRemovedChildDataset(String name) {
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
