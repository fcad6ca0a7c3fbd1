package io.ssyncd.log.atomix.server;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.nio.charset.StandardCharsets;

/**
 * The leader's response to a membership change request.
 *
 * @param failureReason the reason for a failure, for the operator; empty on success
 */
public record MemberChangeResult(ResultCode code, String failureReason) {
  private static final int MAX_BYTES = 2000;

  public static final MemberChangeResult DONE = new MemberChangeResult(ResultCode.DONE, "");

  public enum ResultCode {
    /** The membership change was committed. */
    DONE,
    /** The membership change is invalid, so a retry cannot succeed. */
    REFUSED,
    /** The membership change cannot be completed at present, but a later retry may succeed. */
    UNAVAILABLE,
    /**
     * The responding member is not the leader, so the request must be retried with the current
     * leader.
     */
    ELSEWHERE
  }

  public static MemberChangeResult ofInvalidChange(String reason) {
    return new MemberChangeResult(ResultCode.REFUSED, reason);
  }

  public static MemberChangeResult ofRetryableFailure(String reason) {
    return new MemberChangeResult(ResultCode.UNAVAILABLE, reason);
  }

  public static MemberChangeResult notLeader(String reason) {
    return new MemberChangeResult(ResultCode.ELSEWHERE, reason);
  }

  public byte[] encode() {
    return new FieldWriter()
        .writeU8(code.ordinal())
        .writeBytes(failureReason.getBytes(StandardCharsets.UTF_8))
        .toByteArray();
  }

  public static MemberChangeResult decode(byte[] bytes) {
    FieldReader from = new FieldReader("the membership change response", bytes, MAX_BYTES);
    return new MemberChangeResult(
        from.readEnum(ResultCode.values()),
        new String(from.readRemaining(), StandardCharsets.UTF_8));
  }
}
