package io.ssyncd.system.data;

import java.nio.file.Path;

/** With btrfs of the running kernel. */
class DataBtrfsTest extends DataStories {
  @Override
  Disk disk(Path dir) {
    return new BtrfsDisk(dir);
  }
}
