package io.ssyncd.source.recent;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Tables whose text a test sets. */
final class FakeRecentTableFiles implements TableFiles {
  private final SortedMap<String, String> texts = new TreeMap<>();
  private final AtomicInteger pieces = new AtomicInteger();
  private final Map<String, Integer> made = new HashMap<>();
  private boolean loaded = true;
  private volatile @Nullable String unreadable;
  private volatile @Nullable String endless;
  private volatile @Nullable String underWay;

  synchronized void set(String table, String... rows) {
    texts.put(table, String.join("", rows));
  }

  synchronized void drop(String table) {
    texts.remove(table);
    made.merge(table, 1, Integer::sum);
  }

  /** The last rule that named the table went, and one came that makes another. */
  synchronized void recreate(String table, String... rows) {
    drop(table);
    set(table, rows);
  }

  @Override
  public synchronized Sight sight(String table) throws IOException {
    if (!texts.containsKey(table)) {
      throw new NoSuchFileException(table);
    }
    int which = recreationCount(table);
    return () -> recreationCount(table) == which;
  }

  private synchronized int recreationCount(String table) {
    return made.getOrDefault(table, 0);
  }

  /** No look at this table succeeds; null for none. */
  void makeUnreadable(@Nullable String table) {
    unreadable = table;
  }

  synchronized void setModuleLoaded(boolean now) {
    loaded = now;
    texts.keySet().forEach(table -> made.merge(table, 1, Integer::sum));
  }

  /** A look at this table, once begun, has no end; null for none. */
  void makeReadEndless(@Nullable String table) {
    endless = table;
  }

  /** The table that an endless look is at. */
  @Nullable String tableBeingRead() {
    return underWay;
  }

  /** How many pieces endless looks have handed out. */
  int chunksDelivered() {
    return pieces.get();
  }

  @Override
  public synchronized List<String> names() throws IOException {
    if (!loaded) {
      throw new NoSuchFileException("/proc/net/xt_recent");
    }
    return List.copyOf(texts.keySet());
  }

  private synchronized @Nullable String text(String table) {
    return texts.get(table);
  }

  @Override
  public boolean isEmpty(String table) throws IOException {
    String text = text(table);
    if (text == null) {
      throw new NoSuchFileException(table);
    }
    return text.isEmpty();
  }

  @Override
  public void read(String table, Piece to) throws IOException {
    String text = text(table);
    if (text == null) {
      throw new NoSuchFileException(table);
    }
    if (table.equals(unreadable)) {
      throw new IOException(table + ": no memory for it");
    }
    byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
    to.take(bytes, 0, bytes.length);
    while (table.equals(endless)) {
      underWay = table;
      pieces.incrementAndGet();
      LockSupport.parkNanos(1_000_000);
      to.take(bytes, 0, 0);
    }
    underWay = table.equals(underWay) ? null : underWay;
  }

  @Override
  public Commands open(String table) {
    return new Commands() {
      @Override
      public int write(ByteBuffer commands) throws IOException {
        throw new IOException("nothing is written here");
      }

      @Override
      public void close() {}
    };
  }
}
