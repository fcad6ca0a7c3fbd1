package io.ssyncd.source.pair;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.internal.Interner;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.function.Function;

/** Parses the fields of one complete frame of the legacy pair protocol. Not thread-safe. */
final class LegacyFrameParser {
  private final Interner interner = new Interner();

  /** Signals an invalid frame. The message is a short reason code. */
  private static final class FrameRefusedException extends Exception {
    private static final long serialVersionUID = 1L;

    FrameRefusedException(String reason) {
      super(reason, null, false, false);
    }
  }

  /**
   * Parses a frame, and returns {@link PairFrame.Refused} if its fields are invalid.
   *
   * @param offset the frame's offset in the stream
   */
  PairFrame parse(byte[] frame, int length, long offset) {
    ByteBuffer in = ByteBuffer.wrap(frame, 0, length).order(ByteOrder.LITTLE_ENDIAN);
    int type = in.get(2) & 0xff;
    in.position(LegacyFrameFormat.HEADER_BYTES);
    try {
      return switch (type) {
        case LegacyFrameFormat.TYPE_SYNC_REQUEST -> new PairFrame.SyncRequest();
        case LegacyFrameFormat.TYPE_HTTP -> parseSessionFrame(in);
        case LegacyFrameFormat.TYPE_RECENT -> parseRecentFrame(in);
        default -> new PairFrame.Other(type);
      };
    } catch (FrameRefusedException e) {
      return new PairFrame.Refused(type, String.valueOf(e.getMessage()), offset);
    } catch (BufferUnderflowException e) {
      return new PairFrame.Refused(type, "cut-short", offset);
    }
  }

  private PairFrame parseSessionFrame(ByteBuffer in) throws FrameRefusedException {
    int action = in.get() & 0xff;
    if (action != LegacyFrameFormat.ACTION_CLEAR
        && action != LegacyFrameFormat.ACTION_ADD
        && action != LegacyFrameFormat.ACTION_DELETE
        && action != LegacyFrameFormat.ACTION_UPDATE) {
      return new PairFrame.Other(LegacyFrameFormat.TYPE_HTTP);
    }
    String farm = interner.name(readName(in, in.get() & 0xff, "farm-name"));
    requireValidFarmOrTableName(Scope::farm, farm, "farm-name");
    if (action == LegacyFrameFormat.ACTION_CLEAR) {
      // Ignore the rest of a clear frame, because the legacy daemon sends uninitialised memory
      // there.
      return new PairFrame.FarmCleared(farm);
    }
    long listener = in.getInt() & HttpKey.MAX_ID;
    long service = in.getInt() & HttpKey.MAX_ID;
    long backend = in.getInt() & HttpKey.MAX_ID;
    Bytes bytes = readCString(in, "key");
    HttpKey key = new HttpKey(farm, listener, service, bytes);
    if (action == LegacyFrameFormat.ACTION_DELETE) {
      requireNoTrailingBytes(in);
      return new PairFrame.SessionGone(key);
    }
    Bytes address = interner.address(readCString(in, "address"));
    long seconds = in.getLong();
    requireNoTrailingBytes(in);
    if (seconds < 0 || seconds > LegacyFrameFormat.MAX_SECONDS) {
      throw new FrameRefusedException("last-access");
    }
    return new PairFrame.Session(
        new HttpSession(key, backend, address, seconds * 1000),
        action == LegacyFrameFormat.ACTION_ADD);
  }

  private PairFrame parseRecentFrame(ByteBuffer in) throws FrameRefusedException {
    int action = in.get() & 0xff;
    if (action != LegacyFrameFormat.RECENT_UPDATE && action != LegacyFrameFormat.RECENT_DELETE) {
      return new PairFrame.Other(LegacyFrameFormat.TYPE_RECENT);
    }
    if (in.get() != LegacyFrameFormat.FAMILY_IPV4) {
      throw new FrameRefusedException("family");
    }
    Bytes address = Bytes.read(in, 4);
    int index = 0;
    int ttl = 0;
    long[] jiffies = {};
    if (action == LegacyFrameFormat.RECENT_UPDATE) {
      index = in.get() & 0xff;
      ttl = in.get() & 0xff;
      jiffies = new long[in.get() & 0xff];
      for (int i = 0; i < jiffies.length; i++) {
        jiffies[i] = in.getLong();
      }
    }
    // Subtract 1 from the table name's length byte, because the legacy master counts a terminating
    // NUL that it does not send.
    String table = interner.name(readName(in, (in.get() & 0xff) - 1, "table-name"));
    requireNoTrailingBytes(in);
    requireValidFarmOrTableName(Scope::table, table, "table-name");
    RecentKey key = new RecentKey(table, address);
    if (action == LegacyFrameFormat.RECENT_DELETE) {
      return new PairFrame.EntryGone(key);
    }
    requireValidTimestamps(jiffies);
    return new PairFrame.Entry(key, ttl, index, jiffies);
  }

  /**
   * Rejects an empty list, and timestamps that are negative or large enough to overflow the
   * conversion to milliseconds.
   */
  private static void requireValidTimestamps(long[] jiffies) throws FrameRefusedException {
    if (jiffies.length == 0) {
      throw new FrameRefusedException("no-stamps");
    }
    for (long stamp : jiffies) {
      if (stamp < 0 || stamp > Long.MAX_VALUE / 2000) {
        throw new FrameRefusedException("stamp");
      }
    }
  }

  private static void requireNoTrailingBytes(ByteBuffer in) throws FrameRefusedException {
    if (in.hasRemaining()) {
      throw new FrameRefusedException("too-long");
    }
  }

  private static void requireValidFarmOrTableName(
      Function<String, Scope> nameParser, String name, String refusalReason)
      throws FrameRefusedException {
    try {
      Scope unused = nameParser.apply(name);
    } catch (IllegalArgumentException e) {
      throw new FrameRefusedException(refusalReason);
    }
  }

  /**
   * Reads length-prefixed bytes that Pound uses as a C string, so they must be non-empty and
   * contain no NUL.
   */
  private static Bytes readCString(ByteBuffer in, String fieldName) throws FrameRefusedException {
    Bytes text = Bytes.read(in, in.get() & 0xff);
    if (text.length() == 0) {
      throw new FrameRefusedException("empty-" + fieldName);
    }
    for (int i = 0; i < text.length(); i++) {
      if (text.at(i) == 0) {
        throw new FrameRefusedException("nul-in-" + fieldName);
      }
    }
    return text;
  }

  private static String readName(ByteBuffer in, int length, String refusalReason)
      throws FrameRefusedException {
    if (length < 0) {
      throw new FrameRefusedException(refusalReason);
    }
    byte[] utf8 = new byte[length];
    in.get(utf8);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(utf8)).toString();
    } catch (CharacterCodingException e) {
      throw new FrameRefusedException(refusalReason);
    }
  }
}
