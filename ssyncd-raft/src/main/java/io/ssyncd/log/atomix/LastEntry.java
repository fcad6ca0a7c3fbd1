package io.ssyncd.log.atomix;

/**
 * Where a log ends.
 *
 * @param term of the last entry; 0 of an empty log
 * @param index of the last entry
 */
record LastEntry(long term, long index) implements Comparable<LastEntry> {
  static final LastEntry EMPTY = new LastEntry(0, 0);

  /** As Raft compares logs when it votes. */
  @Override
  public int compareTo(LastEntry other) {
    int byTerm = Long.compare(term, other.term);
    return byTerm != 0 ? byTerm : Long.compare(index, other.index);
  }

  boolean reaches(LastEntry other) {
    return compareTo(other) >= 0;
  }

  byte[] encode() {
    return new FieldWriter().i64(term).i64(index).written();
  }

  static LastEntry decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the term and index of the last log entry", bytes, 2 * Long.BYTES);
    return new LastEntry(from.i64(), from.i64());
  }
}
