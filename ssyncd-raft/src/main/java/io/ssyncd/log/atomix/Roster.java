package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Who shall be a member, and where: what Raft's own configuration, which knows names only, is
 * brought to. Changed by entries of the log, so that all members come to the same, and kept in
 * snapshots and in a file beside the log. Immutable.
 *
 * <p>As bytes, big-endian: {@code version u8 = 1 | index i64 | count u8 | member[count]}, a member:
 * {@code name | host | port u16 | witness u8}, names in UTF-8 behind a byte that counts them.
 *
 * @param index of the entry that changed it last; 0 if it comes from a configuration file
 * @param members by name, at most {@link LogConfig#MAX_MEMBERS}
 */
record Roster(long index, SortedMap<String, MemberAddress> members) {
  private static final byte VERSION = 1;

  /** The most bytes of a roster. */
  static final int MAX_BYTES = 10 + LogConfig.MAX_MEMBERS * (256 + 256 + 3);

  Roster {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    if (members.size() > LogConfig.MAX_MEMBERS) {
      throw new IllegalArgumentException(
          "the member list has an invalid size of " + members.size() + " members");
    }
  }

  /** The configuration's, as long as the log has none. */
  static Roster of(LogConfig config) {
    return new Roster(0, config.members());
  }

  boolean contains(String name) {
    return members.containsKey(name);
  }

  /** This one after a change at an index; itself if the index is none after its own. */
  Roster after(long at, RosterChange change) {
    if (at <= index) {
      return this;
    }
    SortedMap<String, MemberAddress> next = new TreeMap<>(members);
    if (change instanceof RosterChange.Put put) {
      if (next.size() < LogConfig.MAX_MEMBERS || next.containsKey(put.name())) {
        next.put(put.name(), put.address());
      }
    } else if (change instanceof RosterChange.Remove remove) {
      next.remove(remove.name());
    } else if (change instanceof RosterChange.Begin begin && index == 0) {
      next = begin.members();
    }
    return new Roster(at, next);
  }

  byte[] encode() {
    return new FieldWriter().u8(VERSION).i64(index).members(members).written();
  }

  /**
   * Reads a roster.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
   */
  static Roster decode(byte[] bytes) {
    FieldReader from = new FieldReader("the member list", bytes, MAX_BYTES).version(VERSION);
    Roster roster = new Roster(from.i64(), from.members());
    from.end();
    return roster;
  }
}
