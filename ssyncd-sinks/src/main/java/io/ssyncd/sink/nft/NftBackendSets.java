package io.ssyncd.sink.nft;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads the nftables sets that list the valid backends for each map ({@code nft.backends}). */
final class NftBackendSets {
  private static final Predicate<Bytes> ALL = data -> true;

  private final Map<String, String> sets;

  /**
   * Creates the lookup.
   *
   * @param sets maps each glob of map names to the name of its backend set
   */
  NftBackendSets(Map<String, String> sets) {
    this.sets = sets;
  }

  /**
   * Returns a predicate that accepts the map values that are valid backends. It accepts everything
   * if no backend set is configured or the set is unusable.
   *
   * @param tally receives a note if the set is unusable
   */
  Predicate<Bytes> loadValidBackendFilter(MapShape map, NftMaps maps, ScopeReport.Tally tally)
      throws IOException {
    String name = backendSetNameForMap(map.name());
    if (name == null) {
      return ALL;
    }
    Optional<MapShape> set = maps.find(name);
    Optional<String> objection =
        set.isEmpty() ? Optional.of("the set does not exist") : findIncompatibility(set.get(), map);
    if (objection.isPresent()) {
      tally.note(
          "The backend set "
              + name
              + " cannot be used, because "
              + objection.get()
              + ". Elements are written without checking that their backend exists.");
      return ALL;
    }
    Set<Bytes> known = new HashSet<>();
    maps.list(set.get(), each -> known.add(each.key()));
    return known::contains;
  }

  /**
   * Returns the name of the nftables set that lists the map's valid backends, if that set exists
   * and is empty.
   */
  Optional<String> findNameOfEmptyBackendSet(MapShape map, NftMaps maps) throws IOException {
    String name = backendSetNameForMap(map.name());
    Optional<MapShape> set = name == null ? Optional.empty() : maps.find(name);
    if (set.isEmpty() || findIncompatibility(set.get(), map).isPresent()) {
      return Optional.empty();
    }
    Set<Bytes> known = new HashSet<>();
    maps.list(set.get(), each -> known.add(each.key()));
    return set.filter(unused -> known.isEmpty()).map(MapShape::name);
  }

  /**
   * Returns why the set cannot serve as the map's backend set, or empty if it can. Its keys must
   * have the map's value type and must not be intervals. No timeout is required.
   */
  private static Optional<String> findIncompatibility(MapShape set, MapShape map) {
    return set.key().equals(map.data())
        ? Optional.of("its keys are intervals").filter(unused -> set.intervals())
        : Optional.of("its keys have the type " + set.key() + ", not " + map.data());
  }

  /**
   * Returns the name of the nftables set that lists the map's valid backends, or null if none is
   * configured. Sets are configured by globs of map names, and the longest matching glob wins.
   */
  private @Nullable String backendSetNameForMap(String map) {
    return sets.entrySet().stream()
        .filter(each -> new MapGlobs(List.of(each.getKey())).match(map))
        .max(Comparator.comparingInt(each -> each.getKey().length()))
        .map(Map.Entry::getValue)
        .orElse(null);
  }
}
