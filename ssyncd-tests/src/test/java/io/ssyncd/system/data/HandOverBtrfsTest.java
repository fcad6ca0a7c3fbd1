package io.ssyncd.system.data;

import java.nio.file.Path;

/** Runs the dataset handover scenarios on the running kernel's btrfs. */
class HandOverBtrfsTest extends DatasetHandoverScenarios {
  @Override
  DatasetTestDisk disk(Path dir) {
    return new BtrfsDisk(dir);
  }
}
