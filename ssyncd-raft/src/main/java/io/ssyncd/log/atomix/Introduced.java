package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig.MemberAddress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The answer to an {@link Introduction}. As bytes, big-endian: {@code version u8 = 1 | code u8 |
 * cluster | name | count and the members, as in a {@link Roster} | text length u16, text}.
 *
 * @param code what becomes of the asker
 * @param cluster the name of the cluster that was asked
 * @param name what the asker is called in it; without meaning if it is no member
 * @param members all members
 * @param text for people: why not, and what to do
 */
public record Introduced(
    Code code, String cluster, String name, SortedMap<String, MemberAddress> members, String text) {
  private static final byte VERSION = 1;
  private static final int MAX_TEXT_BYTES = 1024;
  private static final int MAX_BYTES = 2 + 2 * 256 + Roster.MAX_BYTES + 2 + MAX_TEXT_BYTES;

  /** What becomes of who introduced itself. */
  public enum Code {
    /** It is a member. */
    MEMBER,
    /** Not yet: ask again. */
    LATER,
    /** Not by itself: an operator has to take it in. */
    OPERATOR,
    /** It holds the data of another cluster: it has to come empty. */
    OTHER_CLUSTER
  }

  public Introduced {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
  }

  byte[] encode() {
    byte[] words = text.getBytes(StandardCharsets.UTF_8);
    int length = Math.min(words.length, MAX_TEXT_BYTES);
    return new FieldWriter()
        .u8(VERSION)
        .u8(code.ordinal())
        .name(cluster)
        .name(name)
        .members(members)
        .u16(length)
        .bytes(Arrays.copyOf(words, length))
        .written();
  }

  /**
   * Reads an answer.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
   */
  static Introduced decode(byte[] bytes) {
    FieldReader from = new FieldReader("the join response", bytes, MAX_BYTES).version(VERSION);
    return new Introduced(
        from.oneOf(Code.values()), from.name(), from.name(), from.members(), from.text(from.u16()));
  }
}
