package io.ssyncd.log.atomix.codec;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.SortedMap;
import java.util.TreeMap;

/** A member is {@code name | host | port u16 | witness u8}. A list starts with its size as u8. */
public final class MemberFields {
  private MemberFields() {}

  public static FieldWriter write(FieldWriter to, String name, MemberAddress at) {
    return to.writeName(name).writeName(at.host()).writeU16(at.port()).writeBoolean(at.witness());
  }

  public static FieldWriter writeAll(FieldWriter to, SortedMap<String, MemberAddress> members) {
    to.writeU8(members.size());
    members.forEach((name, at) -> write(to, name, at));
    return to;
  }

  /** Reads the fields that follow a member's name. */
  public static MemberAddress readAddress(FieldReader from) {
    return new MemberAddress(from.readName(), from.readU16(), from.readBoolean());
  }

  public static SortedMap<String, MemberAddress> readAll(FieldReader from) {
    int count = from.readU8();
    if (count > LogConfig.MAX_MEMBERS) {
      throw new IllegalArgumentException("the message lists too many members (" + count + ")");
    }
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      members.put(from.readName(), readAddress(from));
    }
    return members;
  }
}
