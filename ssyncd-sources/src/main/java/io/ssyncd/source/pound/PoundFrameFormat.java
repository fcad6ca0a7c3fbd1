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

  /** The offset of the length field in a frame. */
  static final int LENGTH_OFFSET = 3;

  /** The size of the header: magic number, type, length, action and the length of the farm name. */
  static final int HEADER_BYTES = 7;

  /** The total size of the listener, service and backend IDs. */
  static final int IDS_BYTES = 12;

  /** Pound sends a 32-bit last access time, valid until the year 2106, in a 64-bit field. */
  static final long MAX_SECONDS = 0xffff_ffffL;

  private PoundFrameFormat() {}
}
