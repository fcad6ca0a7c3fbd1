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

/** Fake xt_recent table files whose contents a test sets. */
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

  /**
   * Replaces the table with a new one, as happens when its last iptables rule is removed and added
   * again.
   */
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

  /** Makes every read of the given table fail. Null makes all tables readable again. */
  void makeUnreadable(@Nullable String table) {
    unreadable = table;
  }

  synchronized void setModuleLoaded(boolean now) {
    loaded = now;
    texts.keySet().forEach(table -> made.merge(table, 1, Integer::sum));
  }

  /** Makes reads of the given table continue indefinitely. Null lets them finish. */
  void makeReadEndless(@Nullable String table) {
    endless = table;
  }

  /** Returns the table on which an endless read is in progress, or null if there is none. */
  @Nullable String tableBeingRead() {
    return underWay;
  }

  /** Returns the number of chunks that endless reads have delivered. */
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
