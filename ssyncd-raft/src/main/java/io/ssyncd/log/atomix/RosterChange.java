package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.util.SortedMap;

/**
 * An entry that changes the {@link Roster}. As bytes: {@code version u8 = 1 | what u8 | by what:} 1
 * put: a member; 2 remove: a name; 3 begin: a count and the members. A new form gets a new version:
 * members that do not know it halt rather than differ.
 */
sealed interface RosterChange {
  /** A member is taken in, or listens elsewhere. */
  record Put(String name, MemberAddress address) implements RosterChange {}

  /** A member is taken out. */
  record Remove(String name) implements RosterChange {}

  /**
   * What the configuration of the first leader says, made everybody's; without effect if there is a
   * roster already.
   */
  record Begin(SortedMap<String, MemberAddress> members) implements RosterChange {}

  /** The version written. */
  byte VERSION = 1;

  /** The most bytes of a change. */
  int MAX_BYTES = 2 + Roster.MAX_BYTES;

  /** This change as bytes. */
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
   * Reads a change.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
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
