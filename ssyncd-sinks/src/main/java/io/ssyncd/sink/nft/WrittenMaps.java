package io.ssyncd.sink.nft;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What writes left in maps. Notices those that were made anew since: somebody loaded the rules
 * again. A look asks for their declarations alone. It comes twice a second, or less often where
 * there are so many that this would take more than a hundredth of the time. Looks are for one
 * thread.
 */
final class WrittenMaps {
  private static final long PAUSE_NANOS = 500_000_000;

  /** Of so many parts of the time one is spent with looking. */
  private static final int SHARE = 100;

  /** The lookups of one {@link #verify}, which are divided among the maps. */
  private static final int LOOKUPS = 512;

  private static final int MIN_LOOKUPS_PER_MAP = 4;

  private static final Logger log = LoggerFactory.getLogger(WrittenMaps.class);

  private final SharedMaps maps;
  private final Map<String, Written> known = new ConcurrentHashMap<>();
  private long dueNanos = System.nanoTime();

  /** By map name; guarded by the lock of {@link #maps}. */
  private final Map<String, ElementSample> samples = new HashMap<>();

  /** Maps that lost elements and have not been reported by {@link #look} yet. */
  private final Set<Scope> damaged = ConcurrentHashMap.newKeySet();

  /** Whether {@link #look} was called since the last {@link #verify}, as it is on a follower. */
  private final AtomicBoolean followed = new AtomicBoolean();

  WrittenMaps(SharedMaps maps) {
    this.maps = maps;
  }

  /**
   * What a write left.
   *
   * @param identity of the map
   * @param records what is in place; empty if that is not known
   */
  private record Written(String identity, Map<SessionKey, SessionRecord> records) {}

  /**
   * This one was written.
   *
   * @param records what is in place; empty if not all of them are, or that will not stay so
   */
  void add(MapShape map, Map<SessionKey, SessionRecord> records) {
    known.put(map.name(), new Written(map.identity(), records));
  }

  /** What the last write left in place; empty if that is not known. */
  Map<SessionKey, SessionRecord> records(MapShape map) {
    Written last = known.get(map.name());
    return last == null || !last.identity().equals(map.identity()) ? Map.of() : last.records();
  }

  /** The record that the last write left in place for a key; null if unknown. From any thread. */
  @Nullable SessionRecord record(SessionKey key) {
    Written last = known.get(key.scopeName());
    return last == null ? null : last.records().get(key);
  }

  /** Whether a map has the name of one that was written, and is another one. From any thread. */
  boolean isAnew(MapShape map) {
    Written last = known.get(map.name());
    return last != null && !last.identity().equals(map.identity());
  }

  /** Returns the sample of a map. The caller holds the lock of the maps. */
  ElementSample sample(MapShape map) {
    return samples.computeIfAbsent(map.name(), unused -> new ElementSample());
  }

  /** Discards all samples before elements are removed on purpose. The caller holds the lock. */
  void forgetSamples() {
    samples.clear();
  }

  /**
   * Searches a follower's maps for lost elements, which the next {@link #look} reports. On a leader
   * it does nothing, because removals there are replicated. From any thread.
   */
  void verify() {
    if (followed.getAndSet(false)) {
      damaged.addAll(maps.ask(this::findDamaged, Set.of()));
    }
  }

  private Set<Scope> findDamaged(NftMaps in) throws IOException {
    Set<Scope> found = new HashSet<>();
    OptionalLong generation = in.generation();
    int limit = Math.max(MIN_LOOKUPS_PER_MAP, LOOKUPS / Math.max(1, samples.size()));
    for (Map.Entry<String, ElementSample> each : Map.copyOf(samples).entrySet()) {
      ElementSample sample = each.getValue();
      Optional<MapShape> map = sample.isDue(generation) ? in.find(each.getKey()) : Optional.empty();
      if (map.isPresent() && sample.findsLoss(in, map.get(), limit)) {
        log.info(
            "The nftables map {} has lost elements. They will be written again.", each.getKey());
        samples.remove(each.getKey());
        add(map.get(), Map.of());
        found.add(new Scope(Kind.NFT, each.getKey()));
      }
    }
    return found;
  }

  /** Returns the maps that were recreated or lost elements, each of them once. */
  Set<Scope> look() {
    followed.set(true);
    Set<Scope> found = new HashSet<>(damaged);
    damaged.removeAll(found);
    found.addAll(recreated());
    return found;
  }

  private Set<Scope> recreated() {
    long began = System.nanoTime();
    if (began - dueNanos < 0) {
      return Set.of();
    }
    Set<Scope> found = maps.ask(this::anew, Set.of());
    long now = System.nanoTime();
    dueNanos = now + Math.max(PAUSE_NANOS, SHARE * (now - began));
    return found;
  }

  private Set<Scope> anew(NftMaps in) throws IOException {
    Set<Scope> found = new HashSet<>();
    for (Map.Entry<String, Written> written : known.entrySet()) {
      Optional<MapShape> now = in.find(written.getKey());
      if (now.isPresent() && !now.get().identity().equals(written.getValue().identity())) {
        log.info(
            "The nftables map {} was re-created. Its elements will be written again.",
            written.getKey());
        add(now.get(), Map.of());
        samples.remove(written.getKey());
        found.add(new Scope(Kind.NFT, written.getKey()));
      }
    }
    return found;
  }
}
