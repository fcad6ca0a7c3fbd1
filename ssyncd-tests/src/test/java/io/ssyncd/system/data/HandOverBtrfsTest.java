package io.ssyncd.system.data;

import java.nio.file.Path;

/** With btrfs of the running kernel. */
class HandOverBtrfsTest extends DatasetHandoverScenarios {
  @Override
  DatasetTestDisk disk(Path dir) {
    return new BtrfsDisk(dir);
  }
}
