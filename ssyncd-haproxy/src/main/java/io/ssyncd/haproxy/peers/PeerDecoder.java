package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Decodes the messages of one peer connection after its handshake. Not thread-safe. */
public final class PeerDecoder {
  static final int MAX_TABLES = 4096;
  private static final int NO_SLOT = -1;
  private static final Pattern TABLE_NAME = Pattern.compile("\\p{Graph}+");

  /** Receives messages. A message is passed on only after all of it has been validated. */
  public interface Listener {
    void onControl(int code);

    /** Called once for each table. */
    void onDefinition(TableDefinition table);

    /**
     * Receives an entry, unless it has expired or ssyncd has deleted it.
     *
     * @param live true if HAProxy reports a use, false if the entry is part of a full read
     */
    void onEntry(TableDefinition table, StickEntry entry, boolean live);

    /** Receives an entry that HAProxy still lists although its lifetime is over. */
    void onExpiredEntry(StickEntry entry);

    /** Called in place of {@link #onEntry} if the key does not fit into a record. */
    void onOversizedKey(TableDefinition table);

    /** Returns the last known version of an entry, or null. */
    @Nullable StickEntry knownEntry(OpaqueKey key);

    /**
     * Returns whether a reload has just transferred the entry. If its name is uncertain, it is then
     * written again, because inferring the name would hide a wrong one.
     */
    boolean wasTransferred(OpaqueKey key, int serverId);

    /**
     * Called before {@link #onEntry} if HAProxy has withheld the name of a server that it chose.
     */
    void onUnknownServer(TableDefinition table, int updateId);
  }

  private static final class TableState {
    final TableDefinition definition;
    int lastUpdateId;
    int lastLiveUpdateId;

    TableState(TableDefinition definition) {
      this.definition = definition;
    }
  }

  /**
   * An update's server.
   *
   * @param slot the dictionary slot, counted from 0, or {@link #NO_SLOT} if there is no server
   * @param name null unless HAProxy has spelled it out
   */
  private record ServerField(int id, int slot, @Nullable Bytes name) {}

  private final Listener listener;
  private final Map<Integer, TableState> tables = new HashMap<>();
  private final Set<TableState> unacknowledged = new LinkedHashSet<>();
  private final ServerDictionary dictionary;
  private @Nullable TableState current;
  private boolean undatedUpdates;

  public PeerDecoder(Listener listener, ServerDictionary dictionary) {
    this.listener = listener;
    this.dictionary = dictionary;
  }

  /** Consumes all complete messages, and leaves an incomplete one in the buffer. */
  public void decode(ByteBuffer from, long nowMs) throws MalformedMessageException {
    try {
      while (from.remaining() >= Short.BYTES) {
        int start = from.position();
        int code = from.getShort() & 0xFFFF;
        int length = (code & PeerProtocol.HAS_BODY) == 0 ? 0 : readLength(from);
        if (length > from.remaining()) {
          from.position(start);
          return;
        }
        int limit = from.limit();
        int end = from.position() + length;
        decodeMessage(code, from.limit(end), nowMs);
        from.limit(limit).position(end);
      }
    } catch (BufferUnderflowException e) {
      throw new MalformedMessageException("a message is shorter than its contents", e);
    } catch (IllegalArgumentException e) {
      throw new MalformedMessageException(String.valueOf(e.getMessage()), e);
    }
  }

  private static int readLength(ByteBuffer from) {
    try {
      return Varint.read(from, 0, PeerProtocol.MAX_MESSAGE_BYTES, "a message's length");
    } catch (BufferUnderflowException incomplete) {
      return Integer.MAX_VALUE;
    }
  }

  private void decodeMessage(int code, ByteBuffer body, long nowMs) {
    switch (code) {
      case PeerProtocol.DEFINITION -> decodeDefinition(body);
      case PeerProtocol.SWITCH -> current = tables.get(readTableId(body));
      case PeerProtocol.UPDATE,
          PeerProtocol.NEXT_UPDATE,
          PeerProtocol.TIMED_UPDATE,
          PeerProtocol.NEXT_TIMED_UPDATE ->
          decodeUpdate(code, body, nowMs);
      case PeerProtocol.PROTOCOL_ERROR, PeerProtocol.SIZE_ERROR ->
          throw new IllegalArgumentException("HAProxy rejected a message as invalid or too large");
      default -> {
        if (code >> Byte.SIZE == PeerProtocol.RESERVED_CLASS) {
          throw new IllegalArgumentException("a message has the reserved class 255");
        }
        // The protocol requires a peer to ignore unknown messages.
        if (code <= PeerProtocol.RESYNC_CONFIRM) {
          listener.onControl(code);
        }
      }
    }
  }

  private static int readTableId(ByteBuffer body) {
    return Varint.read(body, 1, MAX_TABLES, "a table's number");
  }

  private void decodeDefinition(ByteBuffer body) {
    int id = readTableId(body);
    int length = Varint.read(body, 1, Scope.MAX_NAME_BYTES, "a table name's length");
    String name = Bytes.read(body, length).latin1();
    TableState table = tables.get(id);
    if (table == null) {
      if (!TABLE_NAME.matcher(name).matches()) {
        throw new IllegalArgumentException("a table's name is not printable ASCII");
      }
      Scope scope = new Scope(Kind.HAPROXY, name);
      table = new TableState(new TableDefinition(id, scope, new TableLayout(body)));
      tables.put(id, table);
      listener.onDefinition(table.definition);
    } else if (!table.definition.scope().name().equals(name)
        || !(table.definition.layout().skipIfNext(body)
            || table.definition.layout().equals(new TableLayout(body)))) {
      throw new IllegalArgumentException("table number " + id + " changed its definition");
    }
    current = table;
  }

  private void decodeUpdate(int code, ByteBuffer body, long nowMs) {
    TableState table = current;
    if (table == null) {
      throw new IllegalArgumentException("an update refers to an undefined table");
    }
    boolean numbered = code == PeerProtocol.UPDATE || code == PeerProtocol.TIMED_UPDATE;
    boolean live = code == PeerProtocol.UPDATE || code == PeerProtocol.NEXT_UPDATE;
    table.lastUpdateId = numbered ? body.getInt() : table.lastUpdateId + 1;
    TableLayout layout = table.definition.layout();
    int expireMs = layout.expireMs();
    int remainingMs = live ? expireMs : Math.min(expireMs, body.getInt());
    byte[] key = readKey(layout, body);
    long[] values = new long[layout.valueCount];
    ServerField field = readData(layout, body, nowMs, values);
    Scope scope = table.definition.scope();
    Bytes server = lookUp(field, scope);
    if (dictionary.pollRefutedGuess()) {
      listener.onUnknownServer(table.definition, table.lastUpdateId);
    }
    if (live) {
      table.lastLiveUpdateId = table.lastUpdateId;
      unacknowledged.add(table);
      undatedUpdates |= expireMs == 0;
    }
    if (key.length > OpaqueKey.MAX_KEY_BYTES) {
      listener.onOversizedKey(table.definition);
      return;
    }
    OpaqueKey entryKey = new OpaqueKey(scope, Bytes.of(key));
    boolean rewriting = server == null && !live && listener.wasTransferred(entryKey, field.id());
    if (server == null) {
      server =
          rewriting
              ? PeerProtocol.UNKNOWN_SERVER
              : dictionary.infer(
                  field.slot(), scope, field.id(), listener.knownEntry(entryKey), live);
    }
    boolean wasDeleted = server.equals(PeerProtocol.NO_SERVER);
    StickEntry entry =
        new StickEntry(
            entryKey,
            layout,
            live ? nowMs : expireMs == 0 ? StickEntry.UNKNOWN_TIME : nowMs - expireMs + remainingMs,
            wasDeleted ? Bytes.EMPTY : server,
            field.id(),
            values);
    if (expireMs != 0 && remainingMs <= PeerProtocol.DELETED_LIFETIME_MS) {
      if (!entry.isBlank()) {
        listener.onExpiredEntry(entry);
      }
    } else if (!wasDeleted || !entry.isBlank() || listener.knownEntry(entryKey) != null) {
      // An erased entry keeps its marker when it is used again. If it is known, its zeros are data.
      if (entry.hasUnknownServer() && entry.serverId() != 0 && !rewriting) {
        listener.onUnknownServer(table.definition, table.lastUpdateId);
      }
      listener.onEntry(table.definition, entry, live);
    }
  }

  private static byte[] readKey(TableLayout layout, ByteBuffer body) {
    int length =
        layout.keyType == KeyType.STRING
            ? Varint.read(body, 0, layout.keySize - 1, "a key's length")
            : layout.keySize;
    if (length > body.remaining()) {
      throw new BufferUnderflowException();
    }
    byte[] key = new byte[1 + length];
    key[0] = (byte) layout.keyType.code;
    body.get(key, 1, length);
    return key;
  }

  /** Fills {@code values}, and returns the server. */
  private static ServerField readData(
      TableLayout layout, ByteBuffer body, long nowMs, long[] values) {
    ServerField server = new ServerField(0, NO_SLOT, null);
    int serverId = 0;
    for (TableLayout.Field field : layout.fieldArray) {
      if (field.type() == DataType.SERVER_KEY) {
        server = readServer(serverId, body);
      }
      for (int i = field.offset(); i < field.end(); i += field.type().width()) {
        long number = Varint.read(body);
        if (field.type().isRate()) {
          // The age is a difference of 32-bit clocks of two threads, so it can be negative.
          StickEntryCodec.readRateCounts(nowMs - (int) number, body, values, i);
        } else if (StickEntry.isReplicated(field.type(), layout)) {
          values[i] = number;
        } else if (field.type() == DataType.SERVER_ID) {
          serverId = (int) number;
        }
      }
    }
    return server;
  }

  private static ServerField readServer(int serverId, ByteBuffer body) {
    int length = Varint.read(body, 0, body.remaining(), "the length of server_key");
    if (length == 0) {
      return new ServerField(serverId, NO_SLOT, null);
    }
    int end = body.position() + length;
    int slot = Varint.read(body, 1, ServerDictionary.SLOTS, "a dictionary slot");
    Bytes name = body.position() < end ? StickEntryCodec.readServer(body) : null;
    if (body.position() != end) {
      throw new IllegalArgumentException("dictionary slot " + slot + " has no valid server name");
    }
    return new ServerField(serverId, slot - 1, name);
  }

  /** Returns the server's name, or null if the dictionary's slot is uncertain. */
  private @Nullable Bytes lookUp(ServerField server, Scope table) {
    if (server.name() != null) {
      dictionary.define(server.slot(), server.name(), table, server.id());
      return server.name();
    }
    return server.slot() == NO_SLOT
        ? Bytes.EMPTY
        : dictionary.getIfCertain(server.slot(), table, server.id());
  }

  /**
   * Returns whether an update of a table without expiry is unacknowledged. If HAProxy repeated it
   * on the next connection, no full read could show that it is old.
   */
  public boolean hasUndatedUpdates() {
    return undatedUpdates;
  }

  /** Acknowledges the live updates, so that HAProxy does not repeat them after a full read. */
  public void acknowledge(PeerEncoder to) {
    for (TableState table : unacknowledged) {
      to.acknowledge(table.definition, table.lastLiveUpdateId);
    }
    unacknowledged.clear();
    undatedUpdates = false;
  }
}
