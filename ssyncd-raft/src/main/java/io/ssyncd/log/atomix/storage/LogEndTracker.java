package io.ssyncd.log.atomix.storage;

/**
 * Tracks the term and index of the last entry written to the Raft log. Only the Raft thread updates
 * these values, and any thread may read them.
 *
 * <p>To learn which entries an fsync covers, read the index before the fsync starts. All entries up
 * to that index are on disk when the fsync returns.
 */
public final class LogEndTracker {
  private volatile Position position;

  /**
   * The position at which the Raft log ends.
   *
   * @param term the term of the most recently written entry. A truncation does not lower this
   *     value, so it can exceed the term of the last remaining entry.
   * @param index the index of the last log entry
   */
  record Position(long term, long index) {}

  public LogEndTracker(long term, long index) {
    position = new Position(term, index);
  }

  Position endPosition() {
    return position;
  }

  void advanceTo(long term, long index) {
    position = new Position(term, index);
  }

  /** Lowers the tracked end of the log to the given index. Called before the log is truncated. */
  void truncateTo(long index) {
    Position before = position;
    if (index < before.index) {
      position = new Position(before.term, index);
    }
  }
}
