package io.ssyncd.source.pair;

import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.RecentKey;
import java.util.Arrays;

/**
 * A frame of the TCP protocol (port 7777) between a legacy ssyncd 1.0.0 master and its backup.
 * Integers are little-endian. {@code len} is the length of the whole frame, or 0 for a header-only
 * frame.
 *
 * <ul>
 *   <li>Header: {@code ef ab | type u8 | len u16}
 *   <li>Type 6 continues: {@code action u8 | n u8, farm[n] | listener u32 | service u32 | backend
 *       u32 | k u8, key[k]}. Actions 2 and 4 add {@code c u8, address[c] | lastAccess u64} (Unix
 *       seconds).
 *   <li>Type 4 continues: {@code action u8 | family u8 = 1 | ip[4]}. Action 1 adds {@code index u8
 *       | ttl u8 | n u8 | jiffies u64 x n}. The frame ends with {@code t u8, table[t - 1]}.
 * </ul>
 *
 * <p>A backup sends type 8. The master then sends all xt_recent entries, all sessions and finally
 * live changes. The dump has no end marker.
 */
public sealed interface PairFrame {
  /** Type 8: a backup requests a full dump followed by live changes. */
  record SyncRequest() implements PairFrame {}

  /**
   * Type 6: a Pound session was added or used.
   *
   * @param session the session; the legacy master sends only the low 8 bits of its IDs
   * @param added true for action 2 (a new session or part of a dump), false for action 4 (the
   *     session was used)
   */
  record Session(HttpSession session, boolean added) implements PairFrame {}

  /** Type 6, action 3: a Pound session was deleted. */
  record SessionGone(HttpKey key) implements PairFrame {}

  /**
   * Type 6, action 0: the master's connection to the farm's Pound opened or closed. The frame's ID
   * fields are meaningless.
   */
  record FarmCleared(String farm) implements PairFrame {}

  /**
   * Type 4, action 1: an xt_recent entry was added or updated.
   *
   * @param key the table and IPv4 address
   * @param ttl the entry's IP TTL, 0 to 255
   * @param index the ring buffer position for the next timestamp; not always reliable
   * @param jiffies 1 to {@value LegacyFrameFormat#MAX_STAMPS} timestamps in the master's jiffies,
   *     in ring buffer order
   */
  record Entry(RecentKey key, int ttl, int index, long... jiffies) implements PairFrame {
    public Entry {
      jiffies = jiffies.clone();
    }

    /** Returns a copy of the timestamps, in ring buffer order. */
    @Override
    public long[] jiffies() {
      return jiffies.clone();
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Entry that
          && ttl == that.ttl
          && index == that.index
          && key.equals(that.key)
          && Arrays.equals(jiffies, that.jiffies);
    }

    @Override
    public int hashCode() {
      return key.hashCode() * 31 + Arrays.hashCode(jiffies);
    }

    @Override
    public String toString() {
      return key + " ttl " + ttl + " with " + jiffies.length + " timestamps";
    }
  }

  /** Type 4, action 2: an xt_recent entry was deleted. */
  record EntryGone(RecentKey key) implements PairFrame {}

  /**
   * A frame that the decoder rejected because its contents are invalid, although it is correctly
   * delimited.
   *
   * @param type the frame type
   * @param reason a short reason code for statistics, such as {@code empty-key}
   * @param offset the frame's byte offset in the stream
   */
  record Refused(int type, String reason, long offset) implements PairFrame {}

  /** A frame whose type or action this implementation ignores. */
  record Other(int type) implements PairFrame {}
}
