package io.ssyncd.table.packed;

/** Decides when a record store that was full has enough space to read rejected records again. */
public final class LowWatermark {
  private static final double FRACTION_OF_LIMIT = 0.95;

  private LowWatermark() {}

  public static boolean isBelow(long used, long limit) {
    return used < limit * FRACTION_OF_LIMIT;
  }
}
