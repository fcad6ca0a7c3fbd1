package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.util.SortedMap;

/**
 * A log entry that changes the {@link Roster}. The encoding is {@code version u8 = 1 | code u8},
 * followed by a member for code 1 (put), a name for code 2 (remove), or a count and members for
 * code 3 (initialise). A format change needs a new version, so that older members halt instead of
 * diverging.
 */
sealed interface RosterChange {
  /** Adds a member, or changes the address of an existing member. */
  record Put(String name, MemberAddress address) implements RosterChange {}

  /** Removes a member from the cluster. */
  record Remove(String name) implements RosterChange {}

  /**
   * Commits the first leader's configured members as the initial member list. It has no effect if a
   * list is already committed.
   */
  record Begin(SortedMap<String, MemberAddress> members) implements RosterChange {}

  /** The format version of an encoded membership change. */
  byte VERSION = 1;

  /** The maximum size of an encoded membership change. */
  int MAX_BYTES = 2 + Roster.MAX_BYTES;

  /** Encodes this change as the payload of a log entry. */
  default byte[] encode() {
    FieldWriter to = new FieldWriter().u8(VERSION);
    if (this instanceof Put put) {
      to.u8(1).member(put.name(), put.address());
    } else if (this instanceof Remove remove) {
      to.u8(2).name(remove.name());
    } else if (this instanceof Begin begin) {
      to.u8(3).members(begin.members());
    }
    return to.written();
  }

  /**
   * Decodes a membership change.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  static RosterChange decode(byte[] bytes) {
    FieldReader from = new FieldReader("the membership change", bytes, MAX_BYTES).version(VERSION);
    int what = from.u8();
    RosterChange change =
        switch (what) {
          case 1 -> new Put(from.name(), from.address());
          case 2 -> new Remove(from.name());
          case 3 -> new Begin(from.members());
          default ->
              throw new IllegalArgumentException(
                  "the membership change code " + what + " is unknown");
        };
    from.end();
    return change;
  }
}
