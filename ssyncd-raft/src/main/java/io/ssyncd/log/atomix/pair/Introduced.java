package io.ssyncd.log.atomix.pair;

import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.codec.MemberFields;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The response that a host receives after it has introduced itself with a join request ({@link
 * Introduction}). The encoding is big-endian and has these fields:
 *
 * <ul>
 *   <li>the format version, which is 1 (1 byte)
 *   <li>the result code (1 byte)
 *   <li>the cluster name and the requester's name
 *   <li>the number of members (1 byte), then each member as in {@link MemberList}
 *   <li>the length of the text (2 bytes), then the text
 * </ul>
 *
 * @param code the result of the request
 * @param cluster the responding member's cluster name
 * @param name the requester's member name, meaningful only if it is a member
 * @param members all members of the cluster
 * @param text the reason for a rejection and the remedy, for the operator
 */
public record Introduced(
    Code code, String cluster, String name, SortedMap<String, MemberAddress> members, String text) {
  private static final byte VERSION = 1;
  private static final int MAX_TEXT_BYTES = 1024;
  private static final int MAX_BYTES = 2 + 2 * 256 + MemberList.MAX_BYTES + 2 + MAX_TEXT_BYTES;

  /** The result of a join request. */
  public enum Code {
    /** The requesting host is a member of the cluster. */
    MEMBER,
    /** The requesting host is being added, and should retry its join request. */
    LATER,
    /** The requesting host cannot join automatically, so an operator must add it. */
    OPERATOR,
    /**
     * The requesting host has data from a different cluster, and can join only with an empty data
     * directory.
     */
    OTHER_CLUSTER
  }

  public Introduced {
    members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
  }

  public byte[] encode() {
    byte[] textBytes = text.getBytes(StandardCharsets.UTF_8);
    int length = Math.min(textBytes.length, MAX_TEXT_BYTES);
    FieldWriter to =
        new FieldWriter()
            .writeU8(VERSION)
            .writeU8(code.ordinal())
            .writeName(cluster)
            .writeName(name);
    return MemberFields.writeAll(to, members)
        .writeU16(length)
        .writeBytes(Arrays.copyOf(textBytes, length))
        .toByteArray();
  }

  /**
   * Decodes a join response.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static Introduced decodeJoinResponse(byte[] bytes) {
    FieldReader from =
        new FieldReader("the join response", bytes, MAX_BYTES).requireVersion(VERSION);
    return new Introduced(
        from.readEnum(Code.values()),
        from.readName(),
        from.readName(),
        MemberFields.readAll(from),
        from.readString(from.readU16()));
  }
}
