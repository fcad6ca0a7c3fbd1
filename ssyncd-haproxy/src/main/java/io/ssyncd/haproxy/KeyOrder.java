package io.ssyncd.haproxy;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionRecord;
import java.util.Arrays;
import java.util.List;

/**
 * Sorts batches of a table's records so that similar keys are mostly adjacent. HAProxy keeps its
 * keys in a tree. In a large table, it needs about a quarter more time for keys in random order,
 * because the nodes on their paths are not in the CPU's cache.
 *
 * <p>Comparing keys would cost more than HAProxy saves. A decision tree, built from a sample of the
 * keys, therefore assigns each key to one of 256 buckets with eight comparisons of single bytes.
 */
final class KeyOrder {
  /** Treats all keys as similar, and so keeps the order of each batch. */
  static final KeyOrder NONE = new KeyOrder(List.of());

  private static final int BUCKETS = 1 << Byte.SIZE;

  /** The index of the byte that each node tests. Node n has the children 2n and 2n + 1. */
  private final int[] positions = new int[BUCKETS];

  /** A key goes to a node's second child if the tested byte is greater than this value. */
  private final int[] thresholds = new int[BUCKETS];

  KeyOrder(List<SessionRecord> sample) {
    Arrays.fill(thresholds, BUCKETS);
    build(1, sample.stream().map(KeyOrder::keyOf).sorted().toList());
  }

  /** Tests the first byte in which the quartiles differ, so that a few odd keys cost no level. */
  private void build(int node, List<Bytes> sorted) {
    int count = sorted.size();
    if (node >= BUCKETS || count == 0) {
      return;
    }
    Bytes upper = sorted.get(count * 3 / 4);
    int position = Math.max(0, Arrays.mismatch(sorted.get(count / 4).toArray(), upper.toArray()));
    int threshold = Math.min(byteAt(sorted.get(count / 2), position), byteAt(upper, position) - 1);
    positions[node] = position;
    thresholds[node] = threshold;
    build(2 * node, sorted.stream().filter(key -> byteAt(key, position) <= threshold).toList());
    build(2 * node + 1, sorted.stream().filter(key -> byteAt(key, position) > threshold).toList());
  }

  /** Returns the indexes of the batch, bucket by bucket. */
  int[] sort(SessionRecord[] batch) {
    byte[] buckets = new byte[batch.length];
    for (int i = 0; i < batch.length; i++) {
      Bytes key = keyOf(batch[i]);
      int node = 1;
      while (node < BUCKETS) {
        // The sign bit replaces a branch, which the CPU would mispredict half of the time.
        node = 2 * node + ((thresholds[node] - byteAt(key, positions[node])) >>> 31);
      }
      buckets[i] = (byte) node;
    }
    return AgeOrder.sortedIndexes(buckets);
  }

  private static Bytes keyOf(SessionRecord record) {
    return ((OpaqueKey) record.key()).key();
  }

  private static int byteAt(Bytes key, int position) {
    return position < key.length() ? key.at(position) & 0xFF : -1;
  }
}
