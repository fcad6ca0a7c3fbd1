package io.ssyncd.data.disk;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.Dataset;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The driver for each file system. */
public final class Drivers {
  private Drivers() {}

  /** Touches nothing yet. */
  public static DataDriver open(Dataset set) {
    return switch (set.fileSystem()) {
      case ZFS -> new ZfsDriver(set, new Program(List.of("zfs")));
      case BTRFS -> new BtrfsDriver(set, new Program(List.of("btrfs")));
    };
  }

  /** Why this host cannot keep the set; empty if it can. Only looks. */
  public static Optional<String> objection(Dataset set) {
    try {
      open(set).check();
      return Optional.empty();
    } catch (IOException e) {
      return Optional.of(String.valueOf(e.getMessage()));
    }
  }
}
