package io.ssyncd.log.concurrent;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A queue with one value for each key, in which a flood of new keys in one table neither delays nor
 * displaces other keys. Not thread-safe.
 *
 * <p>Each table has a lane. During a backlog, it has a second one for the keys of established
 * clients. A lane keeps the order in which its keys arrived, and the lanes take turns.
 */
public final class FairQueue<K, V> {
  /** Longer turns let a batch name fewer tables. */
  private static final int KEYS_PER_TURN = 64;

  /** A shorter lane delays an established client by one batch at most. */
  private static final int BACKLOG_KEYS = 1024;

  /** A full queue takes up to this share of its limit in addition; see {@link #admits}. */
  private static final double RESERVE = 0.25;

  /** A lane with less than this share of the queue is not the cause of its overflow. */
  private static final double SMALL_SHARE = 1.0 / 16;

  private final class Lane {
    final Table table;
    final Map<K, V> keys = new LinkedHashMap<>();

    Lane(Table table) {
      this.table = table;
    }
  }

  private final class Table {
    final String name;
    final Lane first = new Lane(this);
    final Lane established = new Lane(this);

    Table(String name) {
      this.name = name;
    }

    /** Returns the lane that has the key, or else the first lane. */
    Lane find(K key) {
      return !established.keys.isEmpty() && established.keys.containsKey(key) ? established : first;
    }

    Lane choose(K key) {
      Lane lane = find(key);
      return lane.keys.size() >= BACKLOG_KEYS
              && !lane.keys.containsKey(key)
              && isEstablished.test(key)
          ? established
          : lane;
    }
  }

  private final Function<K, String> tableOf;
  private final Predicate<K> isEstablished;

  /** The tables that have keys. */
  private final Map<String, Table> tables = new HashMap<>();

  /** The lanes that have keys, starting with the one whose turn it is. */
  private final Deque<Lane> turns = new ArrayDeque<>();

  private int size;
  private int takenInTurn;

  /**
   * @param isEstablished selects the keys that may overtake the others of their table. It is called
   *     only during a backlog.
   */
  public FairQueue(Function<K, String> tableOf, Predicate<K> isEstablished) {
    this.tableOf = tableOf;
    this.isEstablished = isEstablished;
  }

  /**
   * Returns whether the queue should take a key. Beyond its limit, a reserve takes those whose lane
   * is short.
   *
   * @param fill the caller's measure of the contents, divided by their limit
   */
  public boolean admits(K key, double fill) {
    if (fill < 1) {
      return true;
    }
    Table table = tables.get(tableOf.apply(key));
    return fill < 1 + RESERVE
        && (table == null || table.choose(key).keys.size() <= size * SMALL_SHARE);
  }

  public @Nullable V get(K key) {
    Table table = tables.get(tableOf.apply(key));
    return table == null ? null : table.find(key).keys.get(key);
  }

  public boolean containsKey(K key) {
    return get(key) != null;
  }

  /** Adds a key at the end of its lane, or replaces its value in place. */
  public void put(K key, V value) {
    String name = tableOf.apply(key);
    Table table = tables.get(name);
    if (table == null) {
      table = new Table(name);
      tables.put(name, table);
    }
    Lane lane = table.choose(key);
    if (lane.keys.isEmpty()) {
      turns.add(lane);
    }
    size += lane.keys.put(key, value) == null ? 1 : 0;
  }

  public void remove(K key) {
    Table table = tables.get(tableOf.apply(key));
    if (table != null) {
      remove(table.find(key), key);
    }
  }

  private void remove(Lane lane, K key) {
    if (lane.keys.remove(key) != null) {
      size--;
      dropIfEmpty(lane);
    }
  }

  private void dropIfEmpty(Lane lane) {
    if (lane.keys.isEmpty()) {
      turns.remove(lane);
      if (lane.table.first.keys.isEmpty() && lane.table.established.keys.isEmpty()) {
        tables.remove(lane.table.name);
      }
    }
  }

  public void removeIf(BiPredicate<K, V> filter) {
    size = 0;
    for (Lane lane : List.copyOf(turns)) {
      lane.keys.entrySet().removeIf(each -> filter.test(each.getKey(), each.getValue()));
      size += lane.keys.size();
      dropIfEmpty(lane);
    }
  }

  /** Returns the entry that {@link #removeNext} removes. The queue must not be empty. */
  public Map.Entry<K, V> next() {
    return turns.element().keys.entrySet().iterator().next();
  }

  /** Removes the next entry and returns its key. The queue must not be empty. */
  public K removeNext() {
    Lane lane = turns.element();
    K key = next().getKey();
    remove(lane, key);
    if (++takenInTurn == KEYS_PER_TURN) {
      takenInTurn = 0;
      if (!lane.keys.isEmpty()) {
        turns.add(turns.remove());
      }
    }
    return key;
  }

  /** Returns the value of each lane's first key. */
  public Stream<V> firstValues() {
    return turns.stream().map(lane -> lane.keys.values().iterator().next());
  }

  public Stream<V> values() {
    return turns.stream().flatMap(lane -> lane.keys.values().stream());
  }

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  public void clear() {
    tables.clear();
    turns.clear();
    size = 0;
  }
}
