package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and buffers the messages to HAProxy. Not thread-safe.
 *
 * <p>An unknown key type or a dictionary slot above 128 crashes HAProxy 2.6 and 3.0. This class
 * therefore repeats only definitions that HAProxy sent, and spells out every server in slot 1.
 */
public final class PeerEncoder {
  private static final int BUFFER_BYTES = 256 * 1024;
  private static final int DICTIONARY_SLOT = 1;

  /**
   * HAProxy uses an update's ID only to acknowledge it, and only if it differs from the previous
   * one, which is 0 at first. ssyncd has no use for acknowledgements, and each would wake a thread.
   */
  private static final int UPDATE_ID = 0;

  private final ByteBuffer pending = ByteBuffer.allocate(BUFFER_BYTES);
  private final ByteBuffer body = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);
  private int currentTableId;

  /** Returns the unsent bytes, in a buffer that is positioned after them. */
  public ByteBuffer pending() {
    return pending;
  }

  /** Returns whether entries may be added. The remaining space is reserved for other messages. */
  public boolean hasSpace() {
    return pending.position() < BUFFER_BYTES / 4;
  }

  /** Returns whether an entry that cannot wait may use a part of the reserved space. */
  public boolean hasReserve() {
    return pending.position() < BUFFER_BYTES / 2;
  }

  public void control(int code) {
    if (pending.remaining() < Short.BYTES) {
      throw new IllegalArgumentException("the peer sends requests but reads no responses");
    }
    pending.putShort((short) code);
  }

  public void acknowledge(TableDefinition table, int updateId) {
    Varint.write(table.id(), body);
    body.putInt(updateId);
    endMessage(PeerProtocol.ACK);
  }

  /**
   * Adds or replaces an entry.
   *
   * @param entry must have the table's layout and a key that fits
   */
  void update(TableDefinition table, StickEntry entry, int lifetimeMs, long nowMs) {
    TableLayout layout = table.layout();
    if (!layout.equals(entry.layout()) || !layout.accepts(entry)) {
      throw new IllegalArgumentException("the entry does not fit " + table.scope());
    }
    select(table);
    body.putInt(UPDATE_ID).putInt(lifetimeMs);
    byte[] key = entry.key().key().toArray();
    if (layout.keyType == KeyType.STRING) {
      Varint.write(key.length - 1, body);
    }
    body.put(key, 1, key.length - 1);
    long[] values = entry.values;
    for (TableLayout.Field field : layout.fieldArray) {
      if (field.type() == DataType.SERVER_KEY) {
        writeServer(entry.server());
      }
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        if (field.type().isRate()) {
          // After two periods a rate is 0. A much larger age would overflow HAProxy's clock.
          long maxAgeMs = Math.min(3L * field.periodMs(), Integer.MAX_VALUE);
          Varint.write(Math.max(0, Math.min(nowMs - values[i], maxAgeMs)), body);
          Varint.write(values[i + 1], body);
          Varint.write(values[i + 2], body);
        } else if (field.type() == DataType.SERVER_ID && layout.storesServer) {
          Varint.write(entry.serverId(), body);
        } else {
          Varint.write(values[i], body);
        }
      }
    }
    endMessage(PeerProtocol.TIMED_UPDATE);
  }

  /**
   * Adds or replaces an entry, with the lifetime that remains after its last use.
   *
   * @param before the version that HAProxy has, if any
   */
  public void replace(
      TableDefinition table, @Nullable StickEntry before, StickEntry entry, long nowMs) {
    if (before != null && before.server().length() > 0 && entry.server().length() == 0) {
      // An update without a server would leave the previous server in place.
      blank(table, entry.key());
    }
    int expireMs = entry.layout().expireMs();
    long lifetimeMs = Math.min(expireMs, Math.max(1, entry.usedMs() + expireMs - nowMs));
    update(table, entry, (int) lifetimeMs, nowMs);
  }

  /** Overwrites an entry with one that selects no server, because the protocol cannot delete. */
  public void blank(TableDefinition table, OpaqueKey key) {
    TableLayout layout = table.layout();
    Bytes server = layout.storesServer ? PeerProtocol.NO_SERVER : Bytes.EMPTY;
    StickEntry blank = new StickEntry(key, layout, 0, server, new long[layout.valueCount]);
    update(table, blank, PeerProtocol.DELETED_LIFETIME_MS, 0);
  }

  private void writeServer(Bytes server) {
    int length = server.length();
    if (length == 0) {
      Varint.write(0, body);
      return;
    }
    Varint.write(Varint.sizeOfSmall(DICTIONARY_SLOT) + Varint.sizeOfSmall(length) + length, body);
    Varint.write(DICTIONARY_SLOT, body);
    Varint.writeBytes(server, body);
  }

  private void select(TableDefinition table) {
    if (table.id() != currentTableId) {
      currentTableId = table.id();
      Varint.write(table.id(), body);
      Varint.writeBytes(Bytes.utf8(table.scope().name()), body);
      table.layout().encoded.writeTo(body);
      endMessage(PeerProtocol.DEFINITION);
    }
  }

  private void endMessage(int code) {
    Varint.write(body.position(), pending.putShort((short) code));
    pending.put(body.array(), 0, body.position());
    body.clear();
  }
}
