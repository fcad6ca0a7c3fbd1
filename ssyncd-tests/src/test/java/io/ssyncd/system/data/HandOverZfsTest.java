package io.ssyncd.system.data;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Runs the dataset handover scenarios on zfs-fuse. */
@Tag("datasets")
class HandOverZfsTest extends DatasetHandoverScenarios {
  @Override
  DatasetTestDisk disk(Path dir) {
    return new ZfsDisk(dir);
  }
}
