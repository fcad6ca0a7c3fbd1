package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.codec.MemberFields;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The desired members and their addresses. The leader reconciles the Raft configuration, which
 * holds only names, with this list. The list is changed by log entries, and is stored in snapshots
 * and in a file in the log directory. Immutable.
 *
 * <p>The encoding is big-endian and has these fields:
 *
 * <ul>
 *   <li>the format version, which is 1 (1 byte)
 *   <li>the log index (8 bytes)
 *   <li>the number of members (1 byte)
 *   <li>for each member, its name, host, port (2 bytes) and witness flag (1 byte)
 * </ul>
 *
 * <p>Names are UTF-8 with a one-byte length prefix.
 *
 * @param index the log index of the last change, or 0 if the list comes from the configuration file
 * @param members the addresses by member name, at most {@link LogConfig#MAX_MEMBERS}
 */
public record MemberList(long index, SortedMap<String, MemberAddress> members) {
  private static final byte VERSION = 1;

  public static final int MAX_BYTES = 10 + LogConfig.MAX_MEMBERS * (256 + 256 + 3);

  public MemberList {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    if (members.size() > LogConfig.MAX_MEMBERS) {
      throw new IllegalArgumentException(
          "the member list has an invalid size of " + members.size() + " members");
    }
  }

  /** Returns the configured member list, which applies until a list is committed to the log. */
  public static MemberList fromConfig(LogConfig config) {
    return new MemberList(0, config.members());
  }

  public boolean contains(String name) {
    return members.containsKey(name);
  }

  /**
   * Returns the list after applying the change at the given log index. Returns this list if that
   * index was already applied.
   */
  MemberList withChange(long changeIndex, MemberListChange change) {
    if (changeIndex <= index) {
      return this;
    }
    SortedMap<String, MemberAddress> next = new TreeMap<>(members);
    if (change instanceof MemberListChange.AddOrUpdateMember put) {
      if (next.size() < LogConfig.MAX_MEMBERS || next.containsKey(put.name())) {
        next.put(put.name(), put.address());
      }
    } else if (change instanceof MemberListChange.RemoveMember remove) {
      next.remove(remove.name());
    } else if (change instanceof MemberListChange.Initialize begin && index == 0) {
      next = begin.members();
    }
    return new MemberList(changeIndex, next);
  }

  public byte[] encode() {
    return MemberFields.writeAll(new FieldWriter().writeU8(VERSION).writeI64(index), members)
        .toByteArray();
  }

  /**
   * Decodes a member list.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static MemberList decode(byte[] bytes) {
    FieldReader from = new FieldReader("the member list", bytes, MAX_BYTES).requireVersion(VERSION);
    MemberList memberList = new MemberList(from.readI64(), MemberFields.readAll(from));
    from.requireNoTrailingBytes();
    return memberList;
  }
}
