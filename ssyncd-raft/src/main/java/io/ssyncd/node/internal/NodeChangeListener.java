package io.ssyncd.node.internal;

/** Receives {@link NodeChange} events in order on the node's thread, and must not block. */
// Not nested in the record, because Javadoc 17 crashes if a signature names a type that is nested
// in an undocumented record.
@FunctionalInterface
public interface NodeChangeListener {
  /**
   * Called when the member gains or loses its quorum, or changes its state, for example from
   * follower to newly elected leader.
   */
  void changed(NodeChange change);
}
