package io.ssyncd.log.atomix;

import io.ssyncd.log.ReplicatedLog;

/**
 * What members tell each other beside the log, as a request and as its answer: {@code version(1)
 * sent(8) received(8) answered(8) notice}, big-endian.
 *
 * @param sent when the request left, in microseconds of whatever clock the asker likes; echoed
 * @param received when it arrived, in microseconds since 1970 by the answerer's wall clock; 0 in a
 *     request
 * @param answered when the answer left, by the answerer's; 0 in a request
 * @param notice what the speaker published last
 */
record Probe(long sent, long received, long answered, byte[] notice) {
  private static final byte VERSION = 1;

  /** The largest probe on the wire. */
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
   * Reads a probe.
   *
   * @throws IllegalArgumentException naming what is wrong with the bytes
   */
  static Probe decode(byte[] bytes) {
    FieldReader from = new FieldReader("the probe message", bytes, MAX_BYTES).version(VERSION);
    return new Probe(from.i64(), from.i64(), from.i64(), from.rest());
  }
}
