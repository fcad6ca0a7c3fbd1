package io.ssyncd.embed;

import io.ssyncd.embed.internal.TransactionCommand;
import io.ssyncd.embed.internal.TransactionCommand.KeyState;
import io.ssyncd.session.Bytes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Collects the conditions and writes of a {@link Transaction}. */
final class TransactionBuilder implements Transaction {
  private record MapKey(Bytes map, Bytes key) {}

  private final MapClient client;
  private final List<TransactionCommand.Fence> fences = new ArrayList<>();
  private final List<KeyState> conditions = new ArrayList<>();
  private final Map<MapKey, KeyState> writes = new LinkedHashMap<>();
  private volatile boolean committed;

  TransactionBuilder(MapClient client) {
    this.client = client;
  }

  @Override
  public Transaction ifHeld(Lease lease) {
    requireUncommitted();
    if (!(Objects.requireNonNull(lease, "The lease must not be null.") instanceof HeldLease held)) {
      throw new IllegalArgumentException(
          "The lease must come from tryAcquire or runExclusively, but is a "
              + lease.getClass().getName()
              + ".");
    }
    fences.add(new TransactionCommand.Fence(held.name(), held.token()));
    return this;
  }

  @Override
  public <K, V> Transaction ifValue(ReplicatedMap<K, V> map, K key, Optional<V> expected) {
    Objects.requireNonNull(expected, "Pass Optional.empty() to expect an absent key.");
    conditions.add(keyState(map, key, expected.map(map::encodeValue).orElse(null)));
    return this;
  }

  @Override
  public <K, V> Transaction put(ReplicatedMap<K, V> map, K key, V value) {
    return write(keyState(map, key, map.encodeValue(value)));
  }

  @Override
  public <K> Transaction remove(ReplicatedMap<K, ?> map, K key) {
    return write(keyState(map, key, null));
  }

  private Transaction write(KeyState write) {
    writes.put(new MapKey(write.map(), write.key()), write);
    return this;
  }

  private <K> KeyState keyState(ReplicatedMap<K, ?> map, K key, @Nullable Bytes value) {
    requireUncommitted();
    return new KeyState(map.nameIn(client), map.encodeKey(key), value);
  }

  @Override
  public CompletableFuture<Boolean> commit() {
    requireUncommitted();
    committed = true;
    return client
        .write(
            new TransactionCommand(
                List.copyOf(fences), List.copyOf(conditions), List.copyOf(writes.values())))
        .whenComplete((applied, error) -> committed = !(error instanceof NotAppliedException));
  }

  private void requireUncommitted() {
    if (committed) {
      throw new IllegalStateException(
          "This transaction was already committed. Begin a new one with transaction().");
    }
  }
}
