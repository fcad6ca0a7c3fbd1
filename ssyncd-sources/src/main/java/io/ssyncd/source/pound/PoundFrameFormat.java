package io.ssyncd.source.pound;

/** Constants of the wire format of Pound's session socket; see {@link Frame}. */
final class PoundFrameFormat {
  static final int MAGIC_0 = 0xef;
  static final int MAGIC_1 = 0xab;

  /** The type byte of every frame on Pound's session-sync socket. */
  static final int TYPE_HTTP = 6;

  static final int ACTION_IGNORED = 0;
  static final int ACTION_SYNC_REQUEST = 1;
  static final int ACTION_ADD = 2;
  static final int ACTION_DELETE = 3;
  static final int ACTION_UPDATE = 4;
  static final int ACTION_WRITE = 5;

  /**
   * The byte offset of a frame's 16-bit length field, which follows the magic number (2 bytes) and
   * the type (1 byte).
   */
  static final int LENGTH_OFFSET = 3;

  /**
   * The size of a frame's header: magic number (2 bytes), type (1), frame length (2), action (1)
   * and length of the farm name (1).
   */
  static final int HEADER_BYTES = 7;

  /** The total size of a frame's listener, service and backend indexes, which take 4 bytes each. */
  static final int IDS_BYTES = 12;

  /**
   * The largest last-access time in a frame, in seconds since 1970; it falls in the year 2106. The
   * field has 64 bits, but Pound uses only 32 of them.
   */
  static final long MAX_SECONDS = 0xffff_ffffL;

  private PoundFrameFormat() {}
}
