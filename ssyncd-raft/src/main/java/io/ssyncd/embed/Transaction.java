package io.ssyncd.embed;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Writes to several keys and maps that take effect together, or not at all. Get one from {@link
 * ClusterMember#transaction}, and use only that member's maps. Not thread-safe.
 *
 * <p>All conditions are evaluated before any write, whatever the order of the calls. The last write
 * to a key replaces the earlier ones. No read or listener sees a part of a transaction before all
 * of it is applied.
 *
 * <pre>{@code
 * boolean moved = member.transaction()
 *     .ifValue(accounts, "a", Optional.of("10")).ifValue(accounts, "b", Optional.empty())
 *     .put(accounts, "a", "7").put(accounts, "b", "3")
 *     .commit().join();
 * }</pre>
 */
public interface Transaction {
  /** The maximum number of conditions and writes together. */
  int MAX_OPERATIONS = 1000;

  /**
   * The maximum size. A condition or write counts as its key, its value, its map's or lease's name
   * and up to 10 bytes.
   */
  int MAX_BYTES = 124 * 1024;

  /**
   * Requires that the cluster has neither released nor expired the lease. This is evaluated in log
   * order, so the writes never follow a later grant, however long the holder was paused. It can
   * still hold shortly after {@link Lease#lost}.
   */
  Transaction ifHeld(Lease lease);

  /** Requires that the key has the expected value, or is absent if that is empty. */
  <K, V> Transaction ifValue(ReplicatedMap<K, V> map, K key, Optional<V> expected);

  /** Sets a value that never expires. */
  <K, V> Transaction put(ReplicatedMap<K, V> map, K key, V value);

  /** Removes an entry if it exists. */
  <K> Transaction remove(ReplicatedMap<K, ?> map, K key);

  /**
   * Submits the transaction, in order with this member's other writes. It is applied at most once.
   *
   * @return whether all conditions held, so that the writes were applied. Fails like a write to a
   *     {@link ReplicatedMap}. Beyond a limit, it has already failed with {@link
   *     NotAppliedException}.
   * @throws IllegalStateException if the transaction was committed before, unless that failed with
   *     {@link NotAppliedException}
   */
  CompletableFuture<Boolean> commit();
}
