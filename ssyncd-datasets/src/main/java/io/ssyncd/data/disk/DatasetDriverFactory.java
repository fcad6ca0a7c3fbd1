package io.ssyncd.data.disk;

import io.ssyncd.data.Dataset;
import io.ssyncd.data.DatasetDriver;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Creates the ZFS or btrfs driver for a dataset. */
public final class DatasetDriverFactory {
  private DatasetDriverFactory() {}

  /** Creates the driver for a dataset without accessing the disk. */
  public static DatasetDriver create(Dataset dataset) {
    return switch (dataset.fileSystem()) {
      case ZFS -> new ZfsDriver(dataset, new ZfsOrBtrfsCommandRunner(List.of("zfs")));
      case BTRFS -> new BtrfsDriver(dataset, new ZfsOrBtrfsCommandRunner(List.of("btrfs")));
    };
  }

  /**
   * Returns why this host cannot hold the dataset, or an empty result if it can. Changes nothing on
   * disk.
   */
  public static Optional<String> findUnmetHostRequirement(Dataset dataset) {
    try {
      create(dataset).checkHostRequirements();
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }
}
