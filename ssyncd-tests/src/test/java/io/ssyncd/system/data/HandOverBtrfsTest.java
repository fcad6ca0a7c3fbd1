package io.ssyncd.system.data;

import java.nio.file.Path;

/** With btrfs of the running kernel. */
class HandOverBtrfsTest extends HandOverStories {
  @Override
  Disk disk(Path dir) {
    return new BtrfsDisk(dir);
  }
}
