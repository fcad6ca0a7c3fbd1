package io.ssyncd.log.atomix.peers;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.codec.FieldReader;
import io.ssyncd.log.atomix.codec.FieldWriter;

/**
 * A probe request or response between two members. The big-endian encoding is {@code version(1)
 * sent(8) received(8) responded(8) status}.
 *
 * @param sentMicros when the request was sent, in microseconds on any clock of the requester; the
 *     response echoes it
 * @param receivedMicros when the request arrived, in microseconds since 1970 on the responder's
 *     wall clock; 0 in a request
 * @param respondedMicros when the response was sent, on the same clock; 0 in a request
 * @param statusMessage the sender's latest member status message
 */
public record Probe(
    long sentMicros, long receivedMicros, long respondedMicros, byte[] statusMessage) {
  private static final byte VERSION = 1;

  /** The maximum size of an encoded probe. */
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
  public static Probe decode(byte[] bytes) {
    FieldReader from =
        new FieldReader("the probe message", bytes, MAX_BYTES).requireVersion(VERSION);
    return new Probe(from.readI64(), from.readI64(), from.readI64(), from.readRemaining());
  }
}
