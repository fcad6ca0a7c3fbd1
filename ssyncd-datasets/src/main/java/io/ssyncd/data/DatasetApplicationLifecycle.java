package io.ssyncd.data;

/**
 * Coordinates with the applications on this host that write to replicated datasets, so that they
 * run only on the leader. Thread-safe; never blocks.
 */
public interface DatasetApplicationLifecycle {
  /**
   * Returns whether the applications were notified that this member is not the leader, and have had
   * time to stop.
   */
  boolean haveApplicationsStopped();

  /**
   * Signals that the named dataset has become writable on this member after an election, so the
   * applications that write to it may start.
   */
  void onDatasetBecameWritable(String datasetName);
}
