package io.ssyncd.directories.merge;

import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The highest known counter of each writer of one path. Immutable. */
public final class VersionVector {
  public static final VersionVector EMPTY = new VersionVector(new long[0]);

  /**
   * Identifies one write.
   *
   * @param writer one of the two IDs of an index; see {@link Author}
   * @param counter a positive number that increases with each of the writer's writes
   */
  public record Dot(long writer, long counter) {}

  /** Pairs of writer and counter, sorted by writer. */
  private final long[] pairs;

  private VersionVector(long[] pairs) {
    this.pairs = pairs;
  }

  public boolean contains(Dot dot) {
    for (int i = 0; i < pairs.length; i += 2) {
      if (pairs[i] == dot.writer()) {
        return pairs[i + 1] >= dot.counter();
      }
    }
    return false;
  }

  public boolean hasOnlyWriter(long writer) {
    return pairs.length == 2 && pairs[0] == writer;
  }

  /** Returns 0 if the vector is empty. */
  long highestWriter() {
    return pairs.length == 0 ? 0 : pairs[pairs.length - 2];
  }

  public boolean containsAll(VersionVector other) {
    return join(other).equals(this);
  }

  public VersionVector with(Dot dot) {
    return join(new VersionVector(new long[] {dot.writer(), dot.counter()}));
  }

  public VersionVector join(VersionVector other) {
    long[] theirs = other.pairs;
    long[] joined = new long[pairs.length + theirs.length];
    int size = 0;
    for (int i = 0, j = 0; i < pairs.length || j < theirs.length; size += 2) {
      int order =
          i == pairs.length ? 1 : j == theirs.length ? -1 : Long.compare(pairs[i], theirs[j]);
      joined[size] = order <= 0 ? pairs[i] : theirs[j];
      joined[size + 1] = Math.max(order <= 0 ? pairs[i + 1] : 0, order >= 0 ? theirs[j + 1] : 0);
      i += order <= 0 ? 2 : 0;
      j += order >= 0 ? 2 : 0;
    }
    return new VersionVector(Arrays.copyOf(joined, size));
  }

  void writeTo(DataOutput out) throws IOException {
    out.writeShort(pairs.length / 2);
    for (long each : pairs) {
      out.writeLong(each);
    }
  }

  static VersionVector readFrom(DataInput in) throws IOException {
    long[] pairs = new long[2 * in.readUnsignedShort()];
    for (int i = 0; i < pairs.length; i++) {
      pairs[i] = in.readLong();
    }
    return new VersionVector(pairs);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof VersionVector that && Arrays.equals(pairs, that.pairs);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(pairs);
  }

  @Override
  public String toString() {
    return Arrays.toString(pairs);
  }
}
