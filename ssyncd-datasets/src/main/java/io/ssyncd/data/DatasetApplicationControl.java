package io.ssyncd.data;

/**
 * Coordinates with the applications on this host that write to replicated datasets, so that they
 * run only on the leader. Thread-safe; never blocks.
 */
public interface DatasetApplicationControl {
  /**
   * Returns whether the applications were notified that this member is not the leader, and have had
   * time to stop.
   */
  boolean haveApplicationsStopped();

  /**
   * Signals that a dataset has gone live on this member in a new leadership term, so the
   * applications may start.
   */
  void onDatasetLive(String set);
}
