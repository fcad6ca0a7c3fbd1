package io.ssyncd.embed.internal;

import io.ssyncd.embed.internal.TransactionCommand.KeyState;
import io.ssyncd.log.Outcome;
import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The entries of all maps, and the leases. Only the log's thread writes. A read waits at most until
 * the transaction that is being applied is complete.
 */
public final class MapState {
  /** Bounds the time for which one batch holds up the log. */
  private static final int MAX_EXPIRIES_PER_BATCH = 10_000;

  /** A writer is forgotten only after this many other runs of members have written since. */
  private static final int MAX_WRITERS = 1024;

  /** Receives each change of a value, on the log's thread. A null value is an absent entry. */
  interface Observer {
    void onChange(Bytes map, Bytes key, @Nullable Bytes before, @Nullable Bytes after);
  }

  /**
   * A writer's last applied batch. It detects retries (Raft paper, section 8), and supplies the
   * results even if the writer catches up through a snapshot.
   *
   * @param results one {@link MapCommand.Result} code for each command
   */
  record Receipt(long writer, long sequence, Bytes results) {}

  /** All entries of a map share one instance of its name. */
  private record NamedMap(Bytes name, Map<Bytes, StoredEntry> entries) {}

  private final Map<Bytes, NamedMap> maps = new ConcurrentHashMap<>();
  private final NavigableSet<StoredEntry> expiring = new TreeSet<>(StoredEntry.BY_EXPIRY);
  private final Map<Long, Receipt> receipts = new LinkedHashMap<>();
  private final AtomicLong bytes = new AtomicLong();
  private final AtomicLong digest = new AtomicLong();
  private final LeaseTable leases = new LeaseTable();
  private final ReadIsolation isolation = new ReadIsolation();
  private volatile @Nullable StoredEntry nextToExpire;

  public LeaseTable leases() {
    return leases;
  }

  public Optional<StoredEntry> get(Bytes map, Bytes key) {
    return isolation.lookUp(() -> Optional.ofNullable(entries(map).get(key)));
  }

  public int size(Bytes map) {
    return isolation.lookUp(() -> entries(map).size());
  }

  /** Returns a copy of a map that contains each transaction completely or not at all. */
  public List<StoredEntry> copyEntries(Bytes map) {
    return isolation.copy(map, () -> entries(map).values());
  }

  /** Returns a live view of a map, which can show a part of a transaction to other threads. */
  Map<Bytes, StoredEntry> entries(Bytes map) {
    NamedMap found = maps.get(map);
    return found == null ? Map.of() : found.entries();
  }

  public long bytes() {
    return bytes.get();
  }

  public int sizeOfLargestMap() {
    return maps.values().stream().mapToInt(map -> map.entries().size()).max().orElse(0);
  }

  public boolean hasExpiredEntries(LongSupplier clock) {
    StoredEntry next = nextToExpire;
    return next != null && next.hasExpired(clock);
  }

  /** Returns the result that the command would have now. */
  public MapCommand.Result evaluate(MapCommand command, MapLimits limits) {
    Map<Bytes, StoredEntry> map = entries(command.map());
    StoredEntry current = map.get(command.key());
    boolean conditionHolds =
        switch (command.type()) {
          case READ, PUT -> true;
          case PUT_IF_ABSENT -> current == null;
          case REMOVE -> current != null;
          case REPLACE, REMOVE_IF_EQUAL ->
              current != null && current.value().equals(command.expected());
        };
    if (!conditionHolds || !command.type().storesValue()) {
      return conditionHolds ? MapCommand.Result.DONE : MapCommand.Result.CONDITION_FAILED;
    }
    if (current == null && map.size() >= limits.maxEntries()) {
      return MapCommand.Result.TOO_MANY_ENTRIES;
    }
    long growth = toEntry(command, 0).footprint() - (current == null ? 0L : current.footprint());
    return evaluateGrowth(growth, limits);
  }

  /** Returns the result that the transaction would have now. Its net growth must fit the limits. */
  public MapCommand.Result evaluate(TransactionCommand transaction, MapLimits limits) {
    for (TransactionCommand.Fence fence : transaction.fences()) {
      LeaseTable.Grant grant = leases.get(fence.name());
      if (grant == null || grant.token() != fence.token()) {
        return MapCommand.Result.CONDITION_FAILED;
      }
    }
    for (KeyState condition : transaction.conditions()) {
      if (!Objects.equals(condition.value(), valueOf(entryOf(condition)))) {
        return MapCommand.Result.CONDITION_FAILED;
      }
    }
    Map<Bytes, Integer> addedEntries = new HashMap<>();
    long growth = 0;
    for (KeyState write : transaction.writes()) {
      StoredEntry before = entryOf(write);
      StoredEntry after = toEntry(write);
      addedEntries.merge(
          write.map(), (after == null ? 0 : 1) - (before == null ? 0 : 1), Integer::sum);
      growth +=
          (after == null ? 0L : after.footprint()) - (before == null ? 0L : before.footprint());
    }
    for (Map.Entry<Bytes, Integer> added : addedEntries.entrySet()) {
      if (added.getValue() > 0
          && added.getValue() > limits.maxEntries() - entries(added.getKey()).size()) {
        return MapCommand.Result.TOO_MANY_ENTRIES;
      }
    }
    return evaluateGrowth(growth, limits);
  }

  private MapCommand.Result evaluateGrowth(long growth, MapLimits limits) {
    return growth > 0 && bytes() + growth > limits.maxBytes()
        ? MapCommand.Result.TOO_MANY_BYTES
        : MapCommand.Result.DONE;
  }

  private @Nullable StoredEntry entryOf(KeyState key) {
    return entries(key.map()).get(key.key());
  }

  /** Applies a batch, unless its writer has already had this one or a later one applied. */
  Outcome apply(MapBatch batch, Observer observer) {
    Receipt last = receipt(batch.writer());
    if (last != null && batch.sequence() <= last.sequence()) {
      return Outcome.DUPLICATE;
    }
    leases.beginBatch(batch);
    for (int i = 0; batch.sweep() && i < MAX_EXPIRIES_PER_BATCH; i++) {
      if (!removeIfExpired(nextToExpire, batch.nowMs(), observer)) {
        break;
      }
    }
    addReceipt(new Receipt(batch.writer(), batch.sequence(), applyCommands(batch, observer)));
    return Outcome.APPLIED;
  }

  private Bytes applyCommands(MapBatch batch, Observer observer) {
    ByteBuffer results = ByteBuffer.allocate(batch.commands().size());
    for (Command command : batch.commands()) {
      MapCommand.Result result;
      if (command instanceof MapCommand single) {
        result = apply(single, batch, observer);
      } else if (command instanceof TransactionCommand transaction) {
        result = apply(transaction, batch, observer);
      } else {
        result = leases.apply((LeaseCommand) command, batch);
      }
      results.put((byte) MapCommand.Result.BY_CODE.indexOf(result));
    }
    return Bytes.of(results.array());
  }

  private MapCommand.Result apply(
      TransactionCommand transaction, MapBatch batch, Observer observer) {
    transaction.keys().forEach(key -> removeIfExpired(entryOf(key), batch.nowMs(), observer));
    MapCommand.Result result = evaluate(transaction, batch.limits());
    if (result != MapCommand.Result.DONE) {
      return result;
    }
    List<Runnable> notifications = new ArrayList<>();
    Observer deferred =
        (map, key, before, after) ->
            notifications.add(() -> observer.onChange(map, key, before, after));
    isolation.applyAtomically(
        () -> transaction.writes().forEach(each -> change(entryOf(each), toEntry(each), deferred)));
    notifications.forEach(Runnable::run);
    return result;
  }

  /** Replaces a key's entry. A null entry is an absent one. */
  private void change(
      @Nullable StoredEntry before, @Nullable StoredEntry after, Observer observer) {
    if (after != null) {
      put(after);
      observer.onChange(after.map(), after.key(), valueOf(before), after.value());
    } else if (before != null) {
      remove(before, observer);
    }
  }

  private static @Nullable StoredEntry toEntry(KeyState write) {
    Bytes value = write.value();
    return value == null
        ? null
        : new StoredEntry(write.map(), write.key(), value, StoredEntry.NEVER);
  }

  private MapCommand.Result apply(MapCommand command, MapBatch batch, Observer observer) {
    StoredEntry before = entries(command.map()).get(command.key());
    if (removeIfExpired(before, batch.nowMs(), observer)) {
      before = null;
    }
    MapCommand.Result result = evaluate(command, batch.limits());
    if (result == MapCommand.Result.DONE && command.type() != MapCommand.Type.READ) {
      StoredEntry after = command.type().storesValue() ? toEntry(command, batch.nowMs()) : null;
      change(before, after, observer);
    }
    return result;
  }

  private static StoredEntry toEntry(MapCommand command, long nowMs) {
    long expiresAtMs = command.ttlMs() == 0 ? StoredEntry.NEVER : nowMs + command.ttlMs();
    return new StoredEntry(command.map(), command.key(), command.value(), expiresAtMs);
  }

  static @Nullable Bytes valueOf(@Nullable StoredEntry entry) {
    return entry == null ? null : entry.value();
  }

  void put(StoredEntry entry) {
    NamedMap map =
        maps.computeIfAbsent(entry.map(), name -> new NamedMap(name, new ConcurrentHashMap<>()));
    StoredEntry before = map.entries().get(entry.key());
    Bytes key = before == null ? entry.key() : before.key();
    StoredEntry stored = new StoredEntry(map.name(), key, entry.value(), entry.expiresAtMs());
    isolation.beforeChange(map.name(), key, before);
    map.entries().put(key, stored);
    if (before != null) {
      account(before, -1);
    }
    account(stored, 1);
  }

  private boolean removeIfExpired(@Nullable StoredEntry entry, long nowMs, Observer observer) {
    if (entry == null || entry.expiresAtMs() > nowMs) {
      return false;
    }
    remove(entry, observer);
    return true;
  }

  private void remove(StoredEntry entry, Observer observer) {
    Map<Bytes, StoredEntry> map = entries(entry.map());
    isolation.beforeChange(entry.map(), entry.key(), entry);
    map.remove(entry.key());
    if (map.isEmpty()) {
      maps.remove(entry.map());
    }
    account(entry, -1);
    observer.onChange(entry.map(), entry.key(), entry.value(), null);
  }

  /** Updates the totals and the expiry index for an added (1) or removed (-1) entry. */
  private void account(StoredEntry entry, long sign) {
    bytes.addAndGet(sign * entry.footprint());
    digest.addAndGet(sign * entry.checksum());
    if (entry.expiresAtMs() != StoredEntry.NEVER) {
      if (sign > 0) {
        expiring.add(entry);
      } else {
        expiring.remove(entry);
      }
      nextToExpire = expiring.isEmpty() ? null : expiring.first();
    }
  }

  long digest() {
    return digest.get() + leases.digest();
  }

  List<StoredEntry> copyEntries() {
    List<StoredEntry> all = new ArrayList<>();
    maps.values().forEach(map -> all.addAll(map.entries().values()));
    return all;
  }

  /** Reports the changes that lead from an earlier state to this one. */
  void reportChangesSince(MapState earlier, Observer observer) {
    for (StoredEntry old : earlier.copyEntries()) {
      if (!entries(old.map()).containsKey(old.key())) {
        observer.onChange(old.map(), old.key(), old.value(), null);
      }
    }
    for (StoredEntry now : copyEntries()) {
      observer.onChange(
          now.map(), now.key(), valueOf(earlier.entries(now.map()).get(now.key())), now.value());
    }
  }

  @Nullable Receipt receipt(long writer) {
    return receipts.get(writer);
  }

  void addReceipt(Receipt receipt) {
    receipts.remove(receipt.writer());
    receipts.put(receipt.writer(), receipt);
    if (receipts.size() > MAX_WRITERS) {
      receipts.remove(receipts.keySet().iterator().next());
    }
  }

  /** Returns the receipts, oldest first. */
  List<Receipt> copyReceipts() {
    return List.copyOf(receipts.values());
  }
}
