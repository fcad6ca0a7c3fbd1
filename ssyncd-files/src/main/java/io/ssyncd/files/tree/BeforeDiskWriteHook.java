package io.ssyncd.files.tree;

/**
 * A hook that is called before each change to the disk, so that tests can simulate a crash at that
 * point.
 */
interface BeforeDiskWriteHook {
  BeforeDiskWriteHook NONE = description -> {};

  void beforeWrite(String description);
}
