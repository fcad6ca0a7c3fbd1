package io.ssyncd.haproxy.active;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Encodes entries of one balancer's shares for another member. Times are relative, so the clocks
 * may differ. Guarded by the {@link CounterStore}'s monitor.
 *
 * <pre>
 * entries: n | table[n] | entry...
 * table:   length | name | {@link TableLayout#encoded}
 * entry:   table's index | length | key | age in ms | data, as in {@link StickEntryCodec}
 * </pre>
 */
final class CounterCodec {
  /** Keeps a message from delaying Raft's heartbeats, or holding the store's monitor for long. */
  static final int MAX_ENTRY_BYTES = 32 * 1024;

  interface KeySource {
    /** Returns the next key, or null if there is none. */
    @Nullable OpaqueKey poll();
  }

  /** Empty until the first message, because most clusters sum no table. */
  private ByteBuffer buffer = ByteBuffer.allocate(0);

  /**
   * Returns the header, followed by entries. A key that its share lacks gets only zeros.
   *
   * @param maxBytes no further key is taken once the entries have this size
   * @param encoded receives the keys that the message contains
   */
  byte[] encode(
      byte[] header,
      List<CounterShare> shares,
      KeySource keys,
      int maxBytes,
      long nowMs,
      List<OpaqueKey> encoded) {
    if (buffer.capacity() == 0) {
      buffer = ByteBuffer.allocate(PeerEndpoints.MAX_REQUEST_BYTES);
    }
    Map<Scope, Integer> indexes = new HashMap<>();
    Varint.write(shares.size(), buffer.clear().put(header));
    for (CounterShare share : shares) {
      indexes.put(share.scope, indexes.size());
      Varint.writeBytes(Bytes.utf8(share.scope.name()), buffer);
      share.layout.encoded.writeTo(buffer);
    }
    int start = buffer.position();
    for (OpaqueKey key; buffer.position() - start < maxBytes && (key = keys.poll()) != null; ) {
      Integer index = indexes.get(key.scope());
      if (index != null) {
        CounterShare share = shares.get(index);
        StickEntry entry = share.get(key);
        entry = entry == null ? StickEntry.blank(key, share.layout, nowMs) : entry;
        encoded.add(key);
        Varint.write(index, buffer);
        Varint.writeBytes(key.key(), buffer);
        Varint.write(Math.max(0, nowMs - entry.usedMs()), buffer);
        StickEntryCodec.writeData(Bytes.EMPTY, entry, buffer);
      }
    }
    return Arrays.copyOf(buffer.array(), buffer.position());
  }

  /**
   * @param known the layouts of the sender's previous message, which need no parsing
   */
  static List<TableDefinition> readTables(ByteBuffer from, Map<String, TableLayout> known) {
    List<TableDefinition> tables = new ArrayList<>();
    int count = Varint.read(from, 0, CounterExchange.MAX_TABLES, "the number of tables");
    while (tables.size() < count) {
      Scope scope = new Scope(Kind.HAPROXY, Varint.readBytes(from).latin1());
      TableLayout last = known.get(scope.name());
      TableLayout layout = last != null && last.skipIfNext(from) ? last : new TableLayout(from);
      tables.add(new TableDefinition(tables.size(), scope, layout));
    }
    return tables;
  }

  static StickEntry readEntry(ByteBuffer from, List<TableDefinition> tables, long nowMs) {
    TableDefinition table = tables.get(Varint.read(from, 0, tables.size() - 1, "a table"));
    OpaqueKey key = new OpaqueKey(table.scope(), Varint.readBytes(from));
    return StickEntryCodec.readData(key, table.layout(), nowMs - Varint.read(from), from);
  }
}
