package io.ssyncd.source.pair;

/** Constants of the legacy pair protocol's wire format; see {@link PairFrame}. */
final class LegacyFrameFormat {
  static final int MAGIC_0 = 0xef;
  static final int MAGIC_1 = 0xab;

  static final int TYPE_CONNECT = 1;
  static final int TYPE_DISCONNECT = 2;
  static final int TYPE_RECENT = 4;
  static final int TYPE_HTTP = 6;
  static final int TYPE_SYNC_REQUEST = 8;

  /** The highest frame type that the legacy daemon defines. */
  static final int LAST_TYPE = 8;

  static final int ACTION_CLEAR = 0;
  static final int ACTION_ADD = 2;
  static final int ACTION_DELETE = 3;
  static final int ACTION_UPDATE = 4;

  static final int RECENT_UPDATE = 1;
  static final int RECENT_DELETE = 2;
  static final int RECENT_FLUSH = 3;

  static final int FAMILY_IPV4 = 1;

  /** The size of the frame header: magic number, type and length. */
  static final int HEADER_BYTES = 5;

  /** A frame stores the number of an xt_recent entry's timestamps in one byte. */
  static final int MAX_STAMPS = 255;

  /**
   * The length of the longest valid frame, an xt_recent entry with all timestamps. A session frame
   * has at most 794 bytes.
   */
  static final int MAX_FRAME = HEADER_BYTES + 2 + 4 + 3 + MAX_STAMPS * Long.BYTES + 1 + 254;

  /** Pound stores the last access as 32-bit Unix seconds, which last until the year 2106. */
  static final long MAX_SECONDS = 0xffff_ffffL;

  private LegacyFrameFormat() {}
}
