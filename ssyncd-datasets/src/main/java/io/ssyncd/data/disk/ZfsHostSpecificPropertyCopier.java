package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies host-specific ZFS properties from a dataset to its replacement. Examples are quotas and
 * the user properties of backup tools. The replacement is a clone or a received dataset, and ZFS
 * does not pass these properties to either.
 */
final class ZfsHostSpecificPropertyCopier {
  private static final Logger log = LoggerFactory.getLogger(ZfsHostSpecificPropertyCopier.class);

  /**
   * The ZFS properties that are not copied to a replacement dataset. ssyncd sets {@code canmount}
   * itself. {@code keylocation} and {@code pbkdf2iters} apply only to a ZFS encryption root.
   */
  private static final Set<String> SKIPPED = Set.of("canmount", "keylocation", "pbkdf2iters");

  private static final Set<String> RESERVATIONS = Set.of("reservation", "refreservation");
  private static final Set<String> QUOTAS = Set.of("quota", "refquota");

  private final ZfsOrBtrfsCommandRunner zfs;

  ZfsHostSpecificPropertyCopier(ZfsOrBtrfsCommandRunner zfs) {
    this.zfs = zfs;
  }

  /**
   * Copies a dataset's host-specific ZFS properties (those that are not replicated) to the dataset
   * that replaces it. Space reservations are moved instead of copied, so that the pool does not
   * reserve the space twice. The call can be repeated after a crash.
   */
  void transferHostSpecificProperties(String oldDataset, String newDataset) throws IOException {
    for (String name :
        zfs.runReadOnly(
            List.of("get", "-H", "-s", "local,received", "-o", "property", "all", oldDataset))) {
      if (!ZfsDatasetInfo.isReplicatedProperty(name)
          && !SKIPPED.contains(name)
          && !name.startsWith("ssyncd:")) {
        // Read each property with its own command, because the value of a user property can contain
        // tabs and newlines.
        String value =
            String.join("\n", zfs.runReadOnly(List.of("get", "-Hpo", "value", name, oldDataset)));
        try {
          transferProperty(name, value, oldDataset, newDataset);
        } catch (DatasetException e) {
          log.warn(
              "Could not copy the ZFS property {} from {} to the dataset that replaces it. Set the"
                  + " property manually: {}",
              name,
              oldDataset,
              e.getMessage());
        }
      }
    }
  }

  private void transferProperty(String name, String value, String from, String to)
      throws IOException {
    if (value.equals("0") && (RESERVATIONS.contains(name) || QUOTAS.contains(name))) {
      return;
    }
    if (!RESERVATIONS.contains(name)) {
      zfs.run("set", name + "=" + value, to);
      return;
    }
    try {
      zfs.run("set", name + "=" + value, to);
      zfs.run("set", name + "=none", from);
    } catch (DatasetException e) {
      log.debug(
          "The pool has too little free space for the ZFS reservations of both the old and the new"
              + " replica.",
          e);
      zfs.run("set", name + "=none", from);
      zfs.run("set", name + "=" + value, to);
    }
  }
}
