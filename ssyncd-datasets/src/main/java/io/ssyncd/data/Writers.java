package io.ssyncd.data;

/** The programs that use the live sets of this host. Thread-safe; never blocks. */
public interface Writers {
  /** Whether they were told that this node does not lead, and have had their time to stop. */
  boolean stopped();

  /** A set is live here, in a new term as leader: they may start. */
  void live(String set);
}
