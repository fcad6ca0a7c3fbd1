package io.ssyncd.source.recent;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * An incremental parser for the text of an xt_recent table, which accepts chunks of any size. Each
 * row has the form
 *
 * <pre>src=ADDRESS ttl: N last_seen: JIFFIES oldest_pkt: INDEX JIFFIES, JIFFIES, ...</pre>
 *
 * See recent_seq_show in the kernel's net/netfilter/xt_recent.c. IPv6 addresses are not compressed.
 * A malformed row is reported and skipped. An instance parses one table once, and is not
 * thread-safe.
 */
public final class RecentTableParser {
  /**
   * The maximum row length. It allows for 65,536 timestamps, each with 20 digits and a two-byte
   * separator, and 256 bytes for the other fields.
   */
  public static final int MAX_ROW_BYTES = 65_536 * 22 + 256;

  /** The maximum number of rows that are parsed per table. */
  public static final int MAX_ROWS = 4_000_000;

  private static final byte[] SRC = toAsciiBytes("src=");
  private static final byte[] TTL = toAsciiBytes(" ttl: ");
  private static final byte[] LAST_SEEN = toAsciiBytes(" last_seen: ");
  private static final byte[] OLDEST = toAsciiBytes(" oldest_pkt: ");
  private static final byte[] SPACE = toAsciiBytes(" ");
  private static final byte[] COMMA = toAsciiBytes(", ");
  private static final byte[] NONE = {};

  private final String table;
  private final RowHandler handler;
  private final RowView row;
  private final RecentRowTokenizer cursor = new RecentRowTokenizer();

  /**
   * Buffers a row that continues in the next chunk. This is rare, because the kernel's chunks
   * usually end at a row boundary.
   */
  private byte[] partialLine = NONE;

  private int length;

  /** The byte offset of the current or next row in the table's text. */
  private long offset;

  private long line = 1;
  private boolean skipping;

  /**
   * @param table the table's name, for error messages
   * @param width the bit width of the kernel's jiffies counter
   * @param handler receives the parsed rows
   */
  public RecentTableParser(String table, JiffiesWidth width, RowHandler handler) {
    this.table = table;
    this.handler = handler;
    this.row = new RowView(width);
  }

  /**
   * Parses the next chunk of the table's text. Rows that lie entirely within the chunk are not
   * copied.
   */
  public void feed(byte[] bytes, int from, int count) {
    int end = from + count;
    int at = from;
    for (int i = from; i < end; i++) {
      if (bytes[i] == '\n') {
        if (length == 0) {
          parseLineAndEmitRow(bytes, at, i);
          offset += i + 1 - at;
        } else {
          appendPartialLine(bytes, at, i + 1 - at);
          parseLineAndEmitRow(partialLine, 0, length - 1);
          offset += length;
          length = 0;
        }
        at = i + 1;
      }
    }
    appendPartialLine(bytes, at, end - at);
    if (length > MAX_ROW_BYTES) {
      if (!skipping) {
        reportMalformed(0, "the line is longer than " + MAX_ROW_BYTES + " bytes");
      }
      skipping = true;
      offset += length;
      length = 0;
    }
  }

  private void appendPartialLine(byte[] bytes, int from, int count) {
    if (count > partialLine.length - length) {
      partialLine = Arrays.copyOf(partialLine, Math.max(2 * partialLine.length, length + count));
    }
    System.arraycopy(bytes, from, partialLine, length, count);
    length += count;
  }

  /** Signals the end of the input, and reports an incomplete last row as malformed. */
  public void end() {
    if (length > 0 && !skipping) {
      reportMalformed(length, "the file ends in the middle of a line");
    }
    length = 0;
  }

  private void parseLineAndEmitRow(byte[] bytes, int from, int to) {
    if (skipping) {
      skipping = false;
    } else if (line > MAX_ROWS) {
      if (line == MAX_ROWS + 1L) {
        reportMalformed(0, "the table has more than " + MAX_ROWS + " entries; the rest is ignored");
      }
    } else {
      cursor.reset(bytes, from, to);
      String problem = parseRowOrDescribeError();
      if (problem == null) {
        handler.row(row);
      } else {
        reportMalformed(cursor.position - from, problem);
      }
    }
    line++;
  }

  /**
   * Reports the current row as malformed.
   *
   * @param column the byte offset of the error within the row
   */
  private void reportMalformed(int column, String problem) {
    handler.malformed(new MalformedRow(table, line, offset + column, problem));
  }

  /**
   * Parses the current line into the reusable row. Returns null on success, or a description of the
   * error at the cursor's position.
   */
  private @org.jspecify.annotations.Nullable String parseRowOrDescribeError() {
    row.clear();
    if (!cursor.consumeLiteral(SRC)) {
      return "the line does not begin with src=";
    }
    RecentAddress address = cursor.parseAddress();
    if (address == null) {
      return "expected an IP address";
    }
    row.address = address;
    if (!cursor.consumeLiteral(TTL)
        || !cursor.tryParseUnsignedDecimal()
        || cursor.value < 0
        || cursor.value > 255) {
      return "expected ttl: with a value from 0 to 255";
    }
    row.ttl = (int) cursor.value;
    if (!cursor.consumeLiteral(LAST_SEEN) || !cursor.tryParseUnsignedDecimal()) {
      return "expected last_seen: with a number";
    }
    long lastSeen = cursor.value;
    if (!cursor.consumeLiteral(OLDEST)
        || !cursor.tryParseUnsignedDecimal()
        || cursor.value < 0
        || cursor.value > 65_536) {
      return "expected oldest_pkt: with a value from 0 to 65536";
    }
    int index = (int) cursor.value;
    return parseTimestampsOrDescribeError(index, lastSeen);
  }

  private @org.jspecify.annotations.Nullable String parseTimestampsOrDescribeError(
      int nextRingBufferWriteIndex, long lastSeen) {
    byte[] separator = SPACE;
    do {
      if (!cursor.consumeLiteral(separator) || !cursor.tryParseUnsignedDecimal()) {
        return "a timestamp is missing or is not a 64-bit number";
      }
      if (!row.tryAddTimestamp(cursor.value)) {
        return "the entry has more than " + (RowView.MAX_STAMPS - 1) + " timestamps";
      }
      separator = COMMA;
    } while (!cursor.isAtEnd());
    if (nextRingBufferWriteIndex > row.stamps()) {
      return "oldest_pkt is "
          + nextRingBufferWriteIndex
          + ", but the entry has only "
          + row.stamps()
          + " timestamps";
    }
    row.sortTimestamps(nextRingBufferWriteIndex, lastSeen);
    return null;
  }

  private static byte[] toAsciiBytes(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }
}
