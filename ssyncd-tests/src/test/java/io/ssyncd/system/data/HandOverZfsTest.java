package io.ssyncd.system.data;

import java.nio.file.Path;

/** With ZFS in user space. */
class HandOverZfsTest extends HandOverStories {
  @Override
  Disk disk(Path dir) {
    return new ZfsDisk(dir);
  }
}
