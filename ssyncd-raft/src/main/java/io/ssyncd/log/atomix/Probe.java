package io.ssyncd.log.atomix;

import io.ssyncd.log.ReplicatedLog;

/**
 * A probe request or response between two members. The big-endian encoding is {@code version(1)
 * sent(8) received(8) responded(8) status}.
 *
 * @param sent when the request was sent, in microseconds on any clock of the requester; the
 *     response echoes it
 * @param received when the request arrived, in microseconds since 1970 on the responder's wall
 *     clock; 0 in a request
 * @param answered when the response was sent, on the same clock; 0 in a request
 * @param notice the sender's latest member status message
 */
record Probe(long sent, long received, long answered, byte[] notice) {
  private static final byte VERSION = 1;

  /** The maximum size of an encoded probe. */
  static final int MAX_BYTES = 1 + 3 * Long.BYTES + ReplicatedLog.MAX_NOTICE_BYTES;

  byte[] encode() {
    return new FieldWriter()
        .u8(VERSION)
        .i64(sent)
        .i64(received)
        .i64(answered)
        .bytes(notice)
        .written();
  }

  /**
   * Decodes a probe.
   *
   * @throws IllegalArgumentException if the bytes are malformed
   */
  static Probe decode(byte[] bytes) {
    FieldReader from = new FieldReader("the probe message", bytes, MAX_BYTES).version(VERSION);
    return new Probe(from.i64(), from.i64(), from.i64(), from.rest());
  }
}
