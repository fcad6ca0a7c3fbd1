package io.ssyncd.source.recent;

import java.util.Arrays;

/**
 * A mutable view of the xt_recent row that was just parsed. The parser reuses it for each row. Not
 * thread-safe.
 */
public final class RowView {
  /**
   * The maximum number of timestamps per row: 65,536 from the kernel's ring buffer, plus one for
   * the separate {@code last_seen} field. The ring buffer cannot be larger, because the kernel
   * indexes it with 16 bits (8 bits before Linux 6.11).
   */
  static final int MAX_STAMPS = (1 << 16) + 1;

  private final JiffiesWidth width;
  RecentAddress address = RecentAddress.ipv4(0);
  int ttl;
  private long[] ring = new long[32];

  /**
   * The timestamps from the kernel's ring buffer, oldest first. The row's {@code last_seen} value
   * is appended if it is newer than all of them.
   */
  private long[] stamps = new long[ring.length + 1];

  private int count;

  RowView(JiffiesWidth width) {
    this.width = width;
  }

  public RecentAddress address() {
    return address;
  }

  /** Returns the number of timestamps, which is at least one. */
  public int stamps() {
    return count;
  }

  /** Returns the newest timestamp in jiffies. */
  public long lastSeen() {
    return stamps[count - 1];
  }

  /** Returns whether {@code row} has the same address, TTL and timestamps. */
  public boolean matches(RecentRow row) {
    return ttl == row.ttl()
        && address.equals(row.address())
        && row.hasSameTimestamps(stamps, count);
  }

  /** Returns an immutable copy that stays valid after the parser moves on. */
  public RecentRow toRow() {
    return new RecentRow(address, ttl, Arrays.copyOf(stamps, count));
  }

  void clear() {
    count = 0;
  }

  /**
   * Appends a timestamp in the order in which the kernel printed it. Returns false if the row has
   * too many timestamps.
   */
  boolean tryAddTimestamp(long timestamp) {
    if (count == MAX_STAMPS - 1) {
      return false;
    }
    if (count == ring.length) {
      ring = Arrays.copyOf(ring, Math.min(2 * count, MAX_STAMPS));
    }
    ring[count++] = timestamp;
    return true;
  }

  /**
   * Orders the row's timestamps from oldest to newest, and appends {@code lastSeen} if it is newer
   * than all of them.
   *
   * <p>The kernel keeps the timestamps in a ring buffer. Appending is needed when a buffer of the
   * maximum size has just wrapped around, because the kernel then prints the newest timestamp only
   * in the {@code last_seen} field.
   *
   * @param nextRingBufferWriteIndex the ring buffer slot that the kernel writes next
   * @param lastSeen the row's {@code last_seen} field
   */
  void sortTimestamps(int nextRingBufferWriteIndex, long lastSeen) {
    if (stamps.length <= ring.length) {
      stamps = new long[ring.length + 1];
    }
    int start = nextRingBufferWriteIndex < count ? nextRingBufferWriteIndex : 0;
    System.arraycopy(ring, start, stamps, 0, count - start);
    System.arraycopy(ring, 0, stamps, count - start, start);
    insertionSortTimestamps();
    if (width.since(lastSeen, stamps[count - 1]) > 0) {
      stamps[count++] = lastSeen;
    }
  }

  /**
   * Sorts the row's timestamps in ascending order. This is needed only for the patched xt_recent
   * module of the legacy C++ ssyncd, which can store them out of order.
   */
  private void insertionSortTimestamps() {
    for (int i = 1; i < count; i++) {
      long stamp = stamps[i];
      int at = i;
      while (at > 0 && width.since(stamps[at - 1], stamp) > 0) {
        stamps[at] = stamps[at - 1];
        at--;
      }
      stamps[at] = stamp;
    }
  }
}
