package io.ssyncd.embed.internal;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.peer.OutvotedListener;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the maps and leases to the Raft log and to their listeners. It never runs a user's code.
 * Its lock is held while the state changes and the listeners' queues receive the changes.
 */
public final class MapService implements ClusterService, OutvotedListener {
  static final int CODE = 130;

  private static final Logger log = LoggerFactory.getLogger(MapService.class);

  private final Map<Bytes, List<ListenerQueue<Bytes>>> listeners = new ConcurrentHashMap<>();
  private final Consumer<MapState> onApplied;
  private volatile MapState state = new MapState();
  private volatile boolean outvoted;

  /**
   * @param onApplied called on the log's thread after each batch and each installed snapshot
   */
  public MapService(Consumer<MapState> onApplied) {
    this.onApplied = onApplied;
  }

  public MapState state() {
    return state;
  }

  /** Returns the modifiable, thread-safe list of a map's listeners. */
  public List<ListenerQueue<Bytes>> listenersOf(Bytes map) {
    return listeners.computeIfAbsent(map, unused -> new CopyOnWriteArrayList<>());
  }

  /**
   * Adds a listener that first receives the map's entries, with no gap before the later changes.
   */
  public synchronized void watch(Bytes map, ListenerQueue<Bytes> listener) {
    listener.beginWith(
        state.copyEntries(map).stream()
            .map(entry -> new ListenerQueue.Change<>(entry.key(), null, entry.value()))
            .iterator());
    listen(map, listener);
  }

  /** Adds a listener for the later changes. */
  public synchronized void listen(Bytes map, ListenerQueue<Bytes> listener) {
    listener.setPaused(outvoted);
    listenersOf(map).add(listener);
  }

  public boolean isOutvoted() {
    return outvoted;
  }

  @Override
  public synchronized void setOutvoted(boolean value) {
    outvoted = value;
    allListeners().forEach(listener -> listener.setPaused(value));
  }

  public List<ListenerQueue<Bytes>> allListeners() {
    return listeners.values().stream().flatMap(List::stream).toList();
  }

  private void notifyListeners(
      Bytes map, Bytes key, @Nullable Bytes before, @Nullable Bytes after) {
    if (!listeners.isEmpty()) {
      listeners.getOrDefault(map, List.of()).forEach(listener -> listener.add(key, before, after));
    }
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    Optional<MapBatch> batch = MapBatch.decode(entry);
    if (batch.isEmpty()) {
      log.error("Skipping log entry {}, because it is not a valid batch of map operations.", index);
      return Outcome.MALFORMED;
    }
    Outcome outcome;
    synchronized (this) {
      outcome = state.apply(batch.get(), this::notifyListeners);
    }
    onApplied.accept(state);
    return outcome;
  }

  @Override
  public long stateDigest() {
    return state.digest();
  }

  @Override
  public StateMachine.Snapshot takeSnapshot() {
    return new MapSnapshot(state.copyReceipts(), state.copyEntries(), state.leases().copy());
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    takeSnapshot().writeTo(to);
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    MapState loaded = MapSnapshot.read(from);
    synchronized (this) {
      MapState earlier = state;
      state = loaded;
      if (!listeners.isEmpty()) {
        state.reportChangesSince(earlier, this::notifyListeners);
      }
    }
    onApplied.accept(state);
  }

  @Override
  public Optional<StateMachine> createDetachedReplica(LongSupplier epoch) {
    return Optional.of(new MapService(applied -> {}));
  }

  @Override
  public int code() {
    return CODE;
  }

  /**
   * Announces the newest readable format, which members of release 1.3.0 check before they use it.
   */
  @Override
  public void start(ClusterLink link) {
    link.publish(Bytes.of((byte) MapBatch.FORMAT_2));
  }

  @Override
  public CompletableFuture<Void> promoted(long epoch, WriteOrder.Fence fence) {
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return CompletableFuture.failedFuture(
        new UnsupportedOperationException("the maps accept no direct requests"));
  }
}
