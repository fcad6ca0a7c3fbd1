package io.ssyncd.log.concurrent;

import java.util.LinkedHashMap;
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

  private record Lane(String table, boolean established) {
    // A record's generated methods are slow without the second compiler tier.
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Lane that
          && established == that.established
          && table.equals(that.table);
    }

    @Override
    public int hashCode() {
      return table.hashCode() + (established ? 1 : 0);
    }
  }

  private final Function<K, String> tableOf;
  private final Predicate<K> isEstablished;

  /** The lanes that have keys, starting with the one whose turn it is. */
  private final Map<Lane, Map<K, V>> lanes = new LinkedHashMap<>();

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
    return fill < 1 || (fill < 1 + RESERVE && keysOf(chooseLane(key)).size() <= size * SMALL_SHARE);
  }

  private Map<K, V> keysOf(Lane lane) {
    return lanes.getOrDefault(lane, Map.of());
  }

  /** Returns the lane that has the key, or else the table's first lane. */
  private Lane findLane(K key) {
    Lane second = new Lane(tableOf.apply(key), /* established= */ true);
    return keysOf(second).containsKey(key)
        ? second
        : new Lane(second.table(), /* established= */ false);
  }

  private Lane chooseLane(K key) {
    Lane lane = findLane(key);
    Map<K, V> keys = keysOf(lane);
    return keys.size() >= BACKLOG_KEYS && !keys.containsKey(key) && isEstablished.test(key)
        ? new Lane(lane.table(), /* established= */ true)
        : lane;
  }

  public @Nullable V get(K key) {
    return keysOf(findLane(key)).get(key);
  }

  public boolean containsKey(K key) {
    return get(key) != null;
  }

  /** Adds a key at the end of its lane, or replaces its value in place. */
  public void put(K key, V value) {
    Map<K, V> keys = lanes.computeIfAbsent(chooseLane(key), absent -> new LinkedHashMap<>());
    size += keys.put(key, value) == null ? 1 : 0;
  }

  public void remove(K key) {
    remove(findLane(key), key);
  }

  private void remove(Lane lane, K key) {
    Map<K, V> keys = lanes.get(lane);
    if (keys != null && keys.remove(key) != null) {
      size--;
      if (keys.isEmpty()) {
        lanes.remove(lane);
      }
    }
  }

  public void removeIf(BiPredicate<K, V> filter) {
    size = 0;
    for (Map<K, V> keys : lanes.values()) {
      keys.entrySet().removeIf(each -> filter.test(each.getKey(), each.getValue()));
      size += keys.size();
    }
    lanes.values().removeIf(Map::isEmpty);
  }

  /** Returns the entry that {@link #removeNext} removes. The queue must not be empty. */
  public Map.Entry<K, V> next() {
    return lanes.values().iterator().next().entrySet().iterator().next();
  }

  /** Removes the next entry and returns its key. The queue must not be empty. */
  public K removeNext() {
    Lane lane = lanes.keySet().iterator().next();
    K key = next().getKey();
    remove(lane, key);
    if (++takenInTurn == KEYS_PER_TURN) {
      takenInTurn = 0;
      Map<K, V> rest = lanes.remove(lane);
      if (rest != null) {
        lanes.put(lane, rest);
      }
    }
    return key;
  }

  /** Returns the value of each lane's first key. */
  public Stream<V> firstValues() {
    return lanes.values().stream().map(keys -> keys.values().iterator().next());
  }

  public Stream<V> values() {
    return lanes.values().stream().flatMap(keys -> keys.values().stream());
  }

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  public void clear() {
    lanes.clear();
    size = 0;
  }
}
