package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;

/**
 * A probe request or response between two members. It is encoded as a version byte, the three
 * timestamps (8 bytes each, big-endian) and the status message.
 *
 * <p>All timestamps are in microseconds. The requester may use any clock. The responder uses its
 * wall clock, counted from 1970.
 *
 * @param sentMicros when the requester sent the request; the response echoes this value
 * @param receivedMicros when the responder received the request. In a request, the field holds the
 *     sender's longest recent disk flush instead.
 * @param respondedMicros when the responder sent the response; 0 in a request
 * @param statusMessage the sender's latest member status message
 */
public record PeerProbeMessage(
    long sentMicros, long receivedMicros, long respondedMicros, byte[] statusMessage) {
  private static final byte VERSION = 1;

  public static final int MAX_BYTES = 1 + 3 * Long.BYTES + ReplicatedLog.MAX_NOTICE_BYTES;

  public byte[] encode() {
    return new FieldWriter()
        .writeU8(VERSION)
        .writeI64(sentMicros)
        .writeI64(receivedMicros)
        .writeI64(respondedMicros)
        .writeBytes(statusMessage)
        .toByteArray();
  }

  /**
   * Decodes a probe.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  public static PeerProbeMessage decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the probe message", bytes, MAX_BYTES).requireVersion(VERSION);
    return new PeerProbeMessage(
        from.readI64(), from.readI64(), from.readI64(), from.readRemaining());
  }
}
