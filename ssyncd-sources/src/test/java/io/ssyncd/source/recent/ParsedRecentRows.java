package io.ssyncd.source.recent;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Collects the rows that an xt_recent parser reads, and formats rows for tests. */
final class ParsedRecentRows implements RowHandler {
  final List<RecentRow> rows = new ArrayList<>();
  final List<MalformedRow> malformed = new ArrayList<>();

  @Override
  public void row(RowView row) {
    rows.add(row.toRow());
  }

  @Override
  public void malformed(MalformedRow row) {
    malformed.add(row);
  }

  static ParsedRecentRows of(String text) {
    return of(text.getBytes(StandardCharsets.ISO_8859_1), Integer.MAX_VALUE);
  }

  /** Parses the text in chunks of the given number of bytes. */
  static ParsedRecentRows of(byte[] text, int piece) {
    ParsedRecentRows rows = new ParsedRecentRows();
    RecentTableParser parser = new RecentTableParser("T", JiffiesWidth.BITS_64, rows);
    for (int from = 0; from < text.length; from += Math.min(piece, text.length - from)) {
      parser.feed(text, from, Math.min(piece, text.length - from));
    }
    parser.end();
    return rows;
  }

  static RecentAddress v4(int a, int b, int c, int d) {
    return new RecentAddress(false, 0, ((long) a << 24) | (b << 16) | (c << 8) | d);
  }

  /** Formats a row as the kernel prints it, with the timestamp ring buffer in storage order. */
  static String formatRingRow(
      RecentAddress address, int ttl, long lastSeen, int index, long... ring) {
    StringBuilder text = new StringBuilder("src=" + address + " ttl: " + ttl);
    text.append(" last_seen: ").append(Long.toUnsignedString(lastSeen));
    text.append(" oldest_pkt: ").append(index);
    for (int i = 0; i < ring.length; i++) {
      text.append(i == 0 ? " " : ", ").append(Long.toUnsignedString(ring[i]));
    }
    return text.append('\n').toString();
  }

  /** Formats a row whose timestamp ring buffer has not wrapped around. */
  static String formatRow(RecentAddress address, int ttl, long... stamps) {
    return formatRingRow(address, ttl, stamps[stamps.length - 1], stamps.length, stamps);
  }
}
