package io.ssyncd.data;

/** The applications that use the live datasets on this host. Thread-safe; never blocks. */
public interface Writers {
  /**
   * Returns whether the applications were notified that this member is not the leader, and have had
   * time to stop.
   */
  boolean stopped();

  /**
   * Signals that a dataset has gone live on this member in a new leadership term, so the
   * applications may start.
   */
  void live(String set);
}
