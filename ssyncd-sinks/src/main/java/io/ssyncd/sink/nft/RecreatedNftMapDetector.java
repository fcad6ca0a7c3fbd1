package io.ssyncd.sink.nft;

import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import java.io.IOException;
import java.time.Duration;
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
 * Remembers what was written to each nftables map, and detects maps that a rule reload has
 * re-created.
 *
 * <p>To detect them, this class polls the maps' declarations without reading their elements. It
 * polls twice per second, or less often if polling would otherwise take more than 1% of the time.
 * Only one thread may poll.
 */
final class RecreatedNftMapDetector {
  private static final Pacer PACER = new Pacer(100, Duration.ofMillis(500));

  /**
   * The total number of element lookups in one call of {@link #detectLostElements}, divided among
   * the maps.
   */
  private static final int LOOKUPS_PER_CHECK = 512;

  private static final int MIN_LOOKUPS_PER_MAP = 4;

  private static final Logger log = LoggerFactory.getLogger(RecreatedNftMapDetector.class);

  private final SharedNftConnection maps;
  private final Map<String, LastWrittenMapState> known = new ConcurrentHashMap<>();

  /** The maps that a write did not find. */
  private final Set<String> missing = ConcurrentHashMap.newKeySet();

  private long dueNanos = System.nanoTime();

  /**
   * For each map name, a sample of the written elements that is used to detect lost elements.
   * Guarded by the lock of {@link #maps}.
   */
  private final Map<String, NftWrittenElementSample> samples = new HashMap<>();

  /**
   * The nftables maps that must be written again, because they have lost elements or their backends
   * have changed. {@link #drainMapsNeedingRewrite} returns each of them once.
   */
  private final Set<Scope> mapsNeedingRewrite = ConcurrentHashMap.newKeySet();

  /**
   * Whether {@link #drainMapsNeedingRewrite} was called since the last check for lost elements. A
   * leader that replicates its changes never calls that method. {@link #detectLostElements} skips
   * the check unless this flag is set, so the checks stop on such a leader.
   */
  private final AtomicBoolean polledSinceVerify = new AtomicBoolean();

  RecreatedNftMapDetector(SharedNftConnection maps) {
    this.maps = maps;
  }

  /**
   * The state of a map after its last write.
   *
   * @param identity distinguishes the map from a re-created one with the same name
   * @param records the records known to be in the map, or empty if they are unknown
   */
  private record LastWrittenMapState(String identity, Map<SessionKey, SessionRecord> records) {}

  /**
   * Remembers the result of a write to an nftables map.
   *
   * @param records the records that the nftables map now holds, or no records if its contents are
   *     unknown. The contents are unknown if some records were not written, or if packets may
   *     change the nftables map
   */
  void recordWrite(MapShape map, Map<SessionKey, SessionRecord> records) {
    known.put(map.name(), new LastWrittenMapState(map.identity(), records));
    missing.remove(map.name());
  }

  /** Makes {@link #drainMapsNeedingRewrite} return this map as soon as it exists. */
  void recordMissing(String map) {
    missing.add(map);
  }

  /** Makes the next {@link #drainMapsNeedingRewrite} return this map. Thread-safe. */
  void requestRewrite(String map) {
    mapsNeedingRewrite.add(new Scope(Kind.NFT, map));
  }

  /**
   * Returns the records that the last write left in the map, or an empty map if they are unknown.
   */
  Map<SessionKey, SessionRecord> lastWrittenRecords(MapShape map) {
    LastWrittenMapState last = known.get(map.name());
    return last == null || !last.identity().equals(map.identity()) ? Map.of() : last.records();
  }

  /**
   * Returns the record with this key that ssyncd's last write left in the nftables map, or null if
   * no such record is known. May be called from any thread.
   */
  @Nullable SessionRecord lastWrittenRecord(SessionKey key) {
    LastWrittenMapState last = known.get(key.scopeName());
    return last == null ? null : last.records().get(key);
  }

  /**
   * Returns whether the map was re-created since it was last written. May be called from any
   * thread.
   */
  boolean wasRecreated(MapShape map) {
    LastWrittenMapState last = known.get(map.name());
    return last != null && !last.identity().equals(map.identity());
  }

  /**
   * Returns the sample of a map's written elements. The caller must hold the lock of {@link #maps}.
   */
  NftWrittenElementSample sampleOfElementsWrittenTo(MapShape map) {
    return samples.computeIfAbsent(map.name(), unused -> new NftWrittenElementSample());
  }

  /**
   * Discards the samples of written elements, which are used to detect that an nftables map has
   * lost elements. Call this method when an operator deletes elements, so that they are not
   * reported as lost. The caller must hold the lock of {@link #maps}.
   */
  void resetLostElementDetection() {
    samples.clear();
  }

  /**
   * Checks whether written elements have disappeared from a follower's nftables maps. The next
   * {@link #drainMapsNeedingRewrite} returns the affected maps. May be called from any thread.
   *
   * <p>Does nothing on the serving leader, because it replicates a missing element as a deletion
   * instead of restoring it.
   */
  void detectLostElements() {
    if (polledSinceVerify.getAndSet(false)) {
      mapsNeedingRewrite.addAll(maps.tryQuery(this::findMapsWithLostElements, Set.of()));
    }
  }

  private Set<Scope> findMapsWithLostElements(NftMaps kernelMaps) throws IOException {
    Set<Scope> found = new HashSet<>();
    OptionalLong generation = kernelMaps.rulesetGeneration();
    int limit = Math.max(MIN_LOOKUPS_PER_MAP, LOOKUPS_PER_CHECK / Math.max(1, samples.size()));
    for (Map.Entry<String, NftWrittenElementSample> each : Map.copyOf(samples).entrySet()) {
      NftWrittenElementSample sample = each.getValue();
      Optional<MapShape> map =
          sample.needsRecheck(generation) ? kernelMaps.find(each.getKey()) : Optional.empty();
      if (map.isPresent() && sample.probeKernelForMissingElements(kernelMaps, map.get(), limit)) {
        log.info(
            "The nftables map {} has lost elements. They will be written again.", each.getKey());
        samples.remove(each.getKey());
        recordWrite(map.get(), Map.of());
        found.add(new Scope(Kind.NFT, each.getKey()));
      }
    }
    return found;
  }

  /**
   * Returns the maps that were re-created, lost elements or changed backends. Each event is
   * reported only once.
   */
  Set<Scope> drainMapsNeedingRewrite() {
    polledSinceVerify.set(true);
    Set<Scope> found = new HashSet<>(mapsNeedingRewrite);
    mapsNeedingRewrite.removeAll(found);
    found.addAll(pollForRecreatedMaps());
    return found;
  }

  private Set<Scope> pollForRecreatedMaps() {
    long began = System.nanoTime();
    if (began - dueNanos < 0) {
      return Set.of();
    }
    Set<Scope> found = maps.tryQuery(this::findRecreatedMaps, Set.of());
    long now = System.nanoTime();
    dueNanos = now + PACER.pauseNanos(now - began);
    return found;
  }

  private Set<Scope> findRecreatedMaps(NftMaps kernelMaps) throws IOException {
    Set<Scope> found = new HashSet<>();
    for (Map.Entry<String, LastWrittenMapState> written : known.entrySet()) {
      Optional<MapShape> now = kernelMaps.find(written.getKey());
      if (now.isPresent() && !now.get().identity().equals(written.getValue().identity())) {
        log.info(
            "The nftables map {} was re-created. Its elements will be written again.",
            written.getKey());
        recordWrite(now.get(), Map.of());
        samples.remove(written.getKey());
        found.add(new Scope(Kind.NFT, written.getKey()));
      }
    }
    for (String name : missing) {
      if (kernelMaps.find(name).isPresent()) {
        missing.remove(name);
        found.add(new Scope(Kind.NFT, name));
      }
    }
    return found;
  }
}
