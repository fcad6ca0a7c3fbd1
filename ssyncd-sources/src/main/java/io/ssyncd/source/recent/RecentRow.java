package io.ssyncd.source.recent;

import java.util.Arrays;

/**
 * An immutable row of an xt_recent table, with timestamps in this host's raw jiffies. Rows are
 * compared to detect changes.
 */
public final class RecentRow {
  private final RecentAddress address;
  private final int ttl;
  private final long[] stamps;

  /**
   * Creates a row without copying the array.
   *
   * @param ttl the IP TTL, from 0 to 255
   * @param stamps at least one timestamp in raw jiffies, oldest first
   */
  RecentRow(RecentAddress address, int ttl, long[] stamps) {
    this.address = address;
    this.ttl = ttl;
    this.stamps = stamps;
  }

  /** Creates a row with the given jiffies timestamps, oldest first. */
  public static RecentRow of(RecentAddress address, int ttl, long... stamps) {
    if (stamps.length == 0) {
      throw new IllegalArgumentException("an xt_recent entry must have at least one timestamp");
    }
    return new RecentRow(address, ttl, stamps.clone());
  }

  public RecentAddress address() {
    return address;
  }

  /**
   * Returns the IP TTL that the kernel recorded, or 0 if the row was created by a write rather than
   * by a packet.
   */
  public int ttl() {
    return ttl;
  }

  /** Returns the number of timestamps, which is at least one. */
  public int stamps() {
    return stamps.length;
  }

  /** Returns the timestamp at {@code index} in jiffies. Index 0 is the oldest. */
  public long stamp(int index) {
    return stamps[index];
  }

  /** Returns the newest timestamp in jiffies. */
  public long lastSeen() {
    return stamps[stamps.length - 1];
  }

  /**
   * Returns whether the first {@code otherTimestampCount} values of {@code otherTimestamps} equal
   * this row's timestamps.
   */
  boolean hasSameTimestamps(long[] otherTimestamps, int otherTimestampCount) {
    return Arrays.equals(stamps, 0, stamps.length, otherTimestamps, 0, otherTimestampCount);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof RecentRow that
        && ttl == that.ttl
        && address.equals(that.address)
        && Arrays.equals(stamps, that.stamps);
  }

  @Override
  public int hashCode() {
    return (address.hashCode() * 31 + ttl) * 31 + Arrays.hashCode(stamps);
  }

  @Override
  public String toString() {
    return address + " ttl " + ttl + " with " + stamps.length + " timestamps";
  }
}
