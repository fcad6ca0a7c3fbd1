package io.ssyncd.sink.recent;

import io.ssyncd.source.recent.RecentAddress;
import io.ssyncd.source.recent.TableFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Simulates the kernel's xt_recent tables. It can act as the stock module, as the module with the
 * legacy restore command, or as ssyncd's module.
 */
final class FakeKernel implements TableFiles {
  static final int HZ = 250;

  final List<String> commands = new ArrayList<>();
  private final SortedMap<String, Map<RecentAddress, Row>> tables = new TreeMap<>();
  private final XtRecentCommandFormat supportedCommand;
  private final long base =
      (1L << 32)
          + Math.round((System.nanoTime() / 1e9 - 300) * HZ)
          - System.nanoTime() * HZ / 1_000_000_000;
  int capacity = 100;
  int maxTimestampsPerRow = 32;

  /**
   * The number of upcoming reads that fail with EIO, by table name. The kernel returns EIO when a
   * table is removed during a read.
   */
  final Map<String, Integer> failingReadsByTable = new TreeMap<>();

  /** The maximum number of restore commands that one write applies, for simulating short writes. */
  int linesPerWrite = Integer.MAX_VALUE;

  /** A hook called after each write with the table name and the written text. */
  BiConsumer<String, String> afterWrite = (table, command) -> {};

  /** A hook called after each read with the table name. */
  Consumer<String> afterRead = table -> {};

  static final class Row {
    int ttl;
    final List<Long> stamps = new ArrayList<>();
  }

  FakeKernel(XtRecentCommandFormat supportedCommand) {
    this.supportedCommand = supportedCommand;
  }

  long jiffies() {
    return base + System.nanoTime() * HZ / 1_000_000_000;
  }

  synchronized void createTable(String name) {
    tables.put(name, new LinkedHashMap<>());
  }

  @Override
  public synchronized boolean isEmpty(String table) throws IOException {
    Map<RecentAddress, Row> rows = tables.get(table);
    if (rows == null) {
      throw new NoSuchFileException(table);
    }
    return rows.isEmpty();
  }

  @Override
  public synchronized Sight sight(String table) throws IOException {
    Map<RecentAddress, Row> seen = requireTable(table);
    return () -> rows(table) == seen;
  }

  synchronized void drop(String name) {
    tables.remove(name);
  }

  synchronized Map<RecentAddress, Row> rows(String name) {
    return tables.get(name);
  }

  /** Simulates a packet from the address that arrived {@code ticksAgo} jiffies ago. */
  synchronized void simulatePacket(String table, RecentAddress address, long ticksAgo) {
    touch(tables.get(table), address, jiffies() - ticksAgo).ttl = 64;
  }

  private Row touch(Map<RecentAddress, Row> rows, RecentAddress address, long stamp) {
    Row row = rows.remove(address);
    if (row == null) {
      row = new Row();
      evict(rows);
    }
    row.stamps.add(stamp);
    trimTimestamps(row);
    rows.put(address, row);
    return row;
  }

  private void evict(Map<RecentAddress, Row> rows) {
    if (rows.size() >= capacity) {
      rows.remove(rows.keySet().iterator().next());
    }
  }

  private void trimTimestamps(Row row) {
    while (row.stamps.size() > maxTimestampsPerRow) {
      row.stamps.remove(0);
    }
  }

  @Override
  public synchronized List<String> names() {
    return List.copyOf(tables.keySet());
  }

  @Override
  public synchronized void read(String table, Piece to) throws IOException {
    if (failingReadsByTable.merge(table, -1, Integer::sum) >= 0) {
      throw new IOException("Input/output error");
    }
    StringBuilder text = new StringBuilder();
    requireTable(table)
        .forEach(
            (address, row) -> {
              text.append("src=").append(address).append(" ttl: ").append(row.ttl);
              text.append(" last_seen: ").append(row.stamps.get(row.stamps.size() - 1));
              text.append(" oldest_pkt: ").append(row.stamps.size()).append(' ');
              text.append(String.join(", ", row.stamps.stream().map(String::valueOf).toList()));
              text.append('\n');
            });
    byte[] bytes = text.toString().getBytes(StandardCharsets.US_ASCII);
    to.take(bytes, 0, bytes.length);
    afterRead.accept(table);
  }

  private Map<RecentAddress, Row> requireTable(String table) throws NoSuchFileException {
    Map<RecentAddress, Row> rows = tables.get(table);
    if (rows == null) {
      throw new NoSuchFileException(table);
    }
    return rows;
  }

  @Override
  public synchronized Commands open(String table) throws IOException {
    Map<RecentAddress, Row> opened = requireTable(table);
    return new Commands() {
      @Override
      public int write(ByteBuffer buffer) throws IOException {
        if (rows(table) != opened) {
          // As in the kernel, the write above fails even if a new table with the same name has been
          // created.
          throw new IOException("Input/output error");
        }
        String text = StandardCharsets.US_ASCII.decode(buffer.duplicate()).toString();
        int taken = execute(table, text);
        buffer.position(buffer.position() + taken);
        afterWrite.accept(table, text);
        return taken;
      }

      @Override
      public void close() {}
    };
  }

  private synchronized int execute(String table, String text) throws IOException {
    Map<RecentAddress, Row> rows = requireTable(table);
    switch (text.charAt(0)) {
      case '/' -> {
        commands.add("/");
        rows.clear();
      }
      case '+', '-' -> executeStockCommand(rows, text);
      case '*' -> {
        return restore(rows, text);
      }
      default -> throw invalidArgumentError();
    }
    return text.length();
  }

  private void executeStockCommand(Map<RecentAddress, Row> rows, String text) throws IOException {
    String first = text.substring(0, text.indexOf('\n'));
    commands.add(first);
    RecentAddress address = address(first.substring(1));
    if (first.charAt(0) == '+') {
      touch(rows, address, jiffies());
    } else {
      rows.remove(address);
    }
  }

  private int restore(Map<RecentAddress, Row> rows, String text) throws IOException {
    if (supportedCommand == XtRecentCommandFormat.STOCK) {
      throw invalidArgumentError();
    }
    if (supportedCommand == XtRecentCommandFormat.LEGACY) {
      restoreLine(rows, text.substring(0, text.length() - 1), false);
      return text.length();
    }
    int done = 0;
    for (int lines = 0; done < text.length() && lines < linesPerWrite; lines++) {
      int end = text.indexOf('\n', done);
      try {
        restoreLine(rows, text.substring(done, end), true);
      } catch (IOException e) {
        if (done == 0) {
          throw e;
        }
        break;
      }
      done = end + 1;
    }
    return done;
  }

  private void restoreLine(Map<RecentAddress, Row> rows, String line, boolean replace)
      throws IOException {
    if (line.contains(":") && supportedCommand == XtRecentCommandFormat.LEGACY) {
      throw invalidArgumentError();
    }
    commands.add(line);
    String[] fields = line.substring(1).split(";", -1);
    RecentAddress address = address(fields[0]);
    if (address.equals(refusedAddress)) {
      throw invalidArgumentError();
    }
    Row row = replace || !rows.containsKey(address) ? new Row() : rows.get(address);
    if (rows.remove(address) == null) {
      evict(rows);
    }
    row.ttl = Integer.parseInt(fields[1]);
    for (int i = 2; i < fields.length; i++) {
      row.stamps.add(Math.min(jiffies(), Long.parseUnsignedLong(fields[i])));
    }
    trimTimestamps(row);
    rows.put(address, row);
  }

  /** An address whose restore command fails with EINVAL, or null to accept all addresses. */
  @org.jspecify.annotations.Nullable RecentAddress refusedAddress;

  static RecentAddress address(String text) throws IOException {
    return RecentAddress.of(io.ssyncd.session.Bytes.of(InetAddress.getByName(text).getAddress()));
  }

  private static IOException invalidArgumentError() {
    return new IOException("Invalid argument");
  }
}
