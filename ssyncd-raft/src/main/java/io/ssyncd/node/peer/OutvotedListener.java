package io.ssyncd.node.peer;

/** A cluster service that serves no state while a majority contradicts this member's digest. */
public interface OutvotedListener {
  /** Called before the log starts, and on the node thread after each change. Must not block. */
  void setOutvoted(boolean outvoted);
}
