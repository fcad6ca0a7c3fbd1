package io.ssyncd.system.data;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** Runs the dataset fault scenarios on a user-space ZFS. */
@Tag("datasets")
class DataZfsTest extends DatasetFaultScenarios {
  @Override
  DatasetTestDisk disk(Path dir) {
    return new ZfsDisk(dir);
  }
}
