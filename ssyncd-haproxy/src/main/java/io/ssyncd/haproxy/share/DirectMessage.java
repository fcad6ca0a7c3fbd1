package io.ssyncd.haproxy.share;

import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.Varint;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The format of the messages between balancers. Times are in cluster time, and numbers are {@link
 * Varint}s.
 *
 * <pre>
 * changes: 4 | stream | sequence number | basis | item...
 * uses:    5 | item...
 * probe:   6 | stream | sequence number, answered with 1 if no message up to it is missing, or 0
 * item:    table's name, or an empty one to repeat it | key | last use | for a change: age of its
 *          assignment | the value of its {@link StickChange}
 * </pre>
 */
public final class DirectMessage {
  public static final byte CHANGES = 4;
  public static final byte USES = 5;
  public static final byte PROBE = 6;

  /** The sender's thread writes a message of this size itself. */
  private static final int FULL_BYTES = 7000;

  private final ByteArrayOutputStream items = new ByteArrayOutputStream();
  private @Nullable Scope table;

  boolean isEmpty() {
    return items.size() == 0;
  }

  boolean isFull() {
    return items.size() >= FULL_BYTES;
  }

  void addUse(OpaqueKey key, long usedMs) {
    add(key, usedMs, 0, null);
  }

  /**
   * @param aheadMs how far the cluster time is ahead of the change's times
   */
  void addChange(StickChange change, long assignedMs, long aheadMs) {
    StickEntry entry = change.entry();
    add(
        entry.key(),
        entry.usedMs() + aheadMs,
        Math.max(0, entry.usedMs() - assignedMs),
        change.encode().value());
  }

  private void add(OpaqueKey key, long usedMs, long assignedAgeMs, @Nullable Bytes value) {
    Bytes name = key.scope().equals(table) ? Bytes.EMPTY : Bytes.utf8(key.scopeName());
    table = key.scope();
    ByteBuffer to =
        ByteBuffer.allocate(
            name.length()
                + key.key().length()
                + (value == null ? 0 : value.length())
                + 4 * Long.BYTES);
    Varint.writeBytes(name, to);
    Varint.writeBytes(key.key(), to);
    Varint.write(usedMs, to);
    if (value != null) {
      Varint.write(assignedAgeMs, to);
      Varint.writeBytes(value, to);
    }
    items.write(to.array(), 0, to.position());
  }

  byte[] encode(byte type, long... header) {
    ByteBuffer to =
        ByteBuffer.allocate(1 + header.length * 2 * Long.BYTES + items.size()).put(type);
    for (long number : header) {
      Varint.write(number, to);
    }
    return Arrays.copyOf(to.put(items.toByteArray()).array(), to.position());
  }

  /**
   * Reads the table and the key of an item, and throws like {@link Varint#read}.
   *
   * @param likely is reused if the item names this table
   */
  static OpaqueKey readKey(ByteBuffer from, @Nullable OpaqueKey previous, @Nullable Scope likely) {
    String name =
        Bytes.read(from, Varint.read(from, 0, Scope.MAX_NAME_BYTES, "a table name's length"))
            .latin1();
    Scope scope =
        name.isEmpty() && previous != null
            ? previous.scope()
            : likely != null && likely.name().equals(name) ? likely : new Scope(Kind.HAPROXY, name);
    return new OpaqueKey(scope, Varint.readBytes(from));
  }
}
