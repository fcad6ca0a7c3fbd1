package io.ssyncd.log.atomix;

import java.nio.charset.StandardCharsets;

/**
 * What the leader says to a request to change the members: a code and words.
 *
 * @param code what became of it
 * @param text why not, for people; empty if it was done
 */
record MemberChangeResult(Code code, String text) {
  private static final int MAX_BYTES = 2000;

  static final MemberChangeResult DONE = new MemberChangeResult(Code.DONE, "");

  enum Code {
    /** A majority has committed it. */
    DONE,
    /** It cannot be, whoever is asked and whenever. */
    REFUSED,
    /** Not now. */
    UNAVAILABLE,
    /** This member does not lead (yet, or any more). */
    ELSEWHERE
  }

  static MemberChangeResult refused(String text) {
    return new MemberChangeResult(Code.REFUSED, text);
  }

  static MemberChangeResult unavailable(String text) {
    return new MemberChangeResult(Code.UNAVAILABLE, text);
  }

  static MemberChangeResult elsewhere(String text) {
    return new MemberChangeResult(Code.ELSEWHERE, text);
  }

  byte[] encode() {
    return new FieldWriter()
        .u8(code.ordinal())
        .bytes(text.getBytes(StandardCharsets.UTF_8))
        .written();
  }

  static MemberChangeResult decode(byte[] bytes) {
    FieldReader from = new FieldReader("the membership change response", bytes, MAX_BYTES);
    return new MemberChangeResult(
        from.oneOf(Code.values()), new String(from.rest(), StandardCharsets.UTF_8));
  }
}
