package io.ssyncd.system.data;

import java.nio.file.Path;

/** With ZFS in user space. */
class DataZfsTest extends DataStories {
  @Override
  Disk disk(Path dir) {
    return new ZfsDisk(dir);
  }
}
