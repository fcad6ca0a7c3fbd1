package io.ssyncd.data;

/** The applications that use the live datasets on this host. Thread-safe; never blocks. */
public interface DatasetApplications {
  /**
   * Returns whether the applications were notified that this member is not the leader, and have had
   * time to stop.
   */
  boolean haveStopped();

  /**
   * Signals that a dataset has gone live on this member in a new leadership term, so the
   * applications may start.
   */
  void onDatasetLive(String set);
}
