package io.ssyncd.haproxy;

import java.util.Arrays;

/**
 * Orders the indexes of a table's records by age. A restarted HAProxy gets no entry until the order
 * is known, so each sort takes linear time.
 */
final class AgeOrder {
  /** Larger tables are sorted by whole seconds, so that the replica is read mostly in sequence. */
  static final int MAX_RECORDS_FOR_EXACT_ORDER = 100_000;

  private static final int AGE_GROUPS = 8;
  private static final int BYTE_VALUES = 1 << Byte.SIZE;

  private AgeOrder() {}

  /**
   * Returns the indexes, least recently used first. Records of the same age keep their order. A
   * time in the future counts as the present.
   */
  static int[] oldestFirst(long[] usedMs, long nowMs) {
    long unitMs = usedMs.length > MAX_RECORDS_FOR_EXACT_ORDER ? 1000 : 10;
    long now = nowMs / unitMs;
    int[] ages = new int[usedMs.length];
    int maxAge = 0;
    for (int i = 0; i < ages.length; i++) {
      ages[i] = (int) Math.min(Math.max(0, now - usedMs[i] / unitMs), Integer.MAX_VALUE);
      maxAge = Math.max(maxAge, ages[i]);
    }
    // This is a radix sort, least significant byte first.
    int[] order = indexes(ages.length);
    byte[] digits = new byte[ages.length];
    for (int shift = 0; shift < Integer.SIZE && maxAge >> shift != 0; shift += Byte.SIZE) {
      for (int i = 0; i < ages.length; i++) {
        digits[i] = (byte) ((maxAge - ages[i]) >> shift);
      }
      order = sortStably(order, digits);
    }
    return order;
  }

  /**
   * Returns the indexes in a few age groups of equal size, oldest group first. Within a group they
   * keep the order of the replica, which the mirror shares, so that most accesses hit the CPU's
   * cache.
   */
  static int[] inGroups(int[] oldestFirst) {
    int groupSize = oldestFirst.length / AGE_GROUPS + 1;
    byte[] groups = new byte[oldestFirst.length];
    for (int i = 0; i < oldestFirst.length; i++) {
      groups[oldestFirst[i]] = (byte) (i / groupSize);
    }
    return sortedIndexes(groups);
  }

  /** Returns the indexes of {@code keys}, sorted stably by their unsigned key. */
  static int[] sortedIndexes(byte[] keys) {
    return sortStably(indexes(keys.length), keys);
  }

  /**
   * Puts the records first that an interrupted refill has probably not reached. The others follow
   * backwards, because any that HAProxy lacks are most likely near that position.
   */
  static int[] resumeAt(int position, int[] order) {
    int[] resumed = new int[order.length];
    int unsent = order.length - position;
    Arrays.setAll(resumed, i -> order[i < unsent ? position + i : order.length - 1 - i]);
    return resumed;
  }

  private static int[] indexes(int count) {
    int[] indexes = new int[count];
    Arrays.setAll(indexes, i -> i);
    return indexes;
  }

  /** Sorts a permutation of the indexes of {@code keys} by their unsigned key. */
  private static int[] sortStably(int[] order, byte[] keys) {
    int[] next = new int[BYTE_VALUES + 1];
    for (byte key : keys) {
      next[Byte.toUnsignedInt(key) + 1]++;
    }
    for (int key = 1; key < BYTE_VALUES; key++) {
      next[key] += next[key - 1];
    }
    int[] sorted = new int[order.length];
    for (int index : order) {
      sorted[next[Byte.toUnsignedInt(keys[index])]++] = index;
    }
    return sorted;
  }
}
