package io.ssyncd.haproxy.peers;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;

/** Builds layouts and entries without an HAProxy. */
public final class TestEntries {
  public static final long NOW_MS = 1_800_000_000_000L;
  public static final int EXPIRE_MS = 60_000;
  public static final int PERIOD_MS = 10_000;
  public static final Scope SCOPE = new Scope(Kind.HAPROXY, "shop");
  public static final OpaqueKey KEY = key("client");

  private TestEntries() {}

  public static OpaqueKey key(String name) {
    return new OpaqueKey(SCOPE, Bytes.utf8("\6" + name));
  }

  /** The types must be in ascending order, and must not be arrays. */
  public static TableLayout layout(DataType... types) {
    return layout(EXPIRE_MS, types);
  }

  public static TableLayout layout(int expireMs, DataType... types) {
    long bits = 0;
    for (DataType type : types) {
      bits |= 1L << type.bit;
    }
    ByteBuffer to = ByteBuffer.allocate(256);
    for (long number : new long[] {KeyType.STRING.code, 33, bits, expireMs}) {
      Varint.write(number, to);
    }
    for (DataType type : types) {
      if (type.isRate()) {
        Varint.write(type.bit, to);
        Varint.write(PERIOD_MS, to);
      }
    }
    return new TableLayout(to.flip());
  }

  public static StickEntry entry(TableLayout layout, long usedMs, String server, long... values) {
    return new StickEntry(KEY, layout, usedMs, Bytes.utf8(server), values);
  }
}
