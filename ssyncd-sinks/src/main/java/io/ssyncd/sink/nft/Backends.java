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

/** Where clients may be sent, by the sets that the rules ask. */
final class Backends {
  private static final Predicate<Bytes> ALL = data -> true;

  private final Map<String, String> sets;

  /**
   * @param sets by globs of maps
   */
  Backends(Map<String, String> sets) {
    this.sets = sets;
  }

  /**
   * What a map's elements may have for data; anything if no set is named, or it cannot be asked.
   *
   * @param tally is told why it cannot
   */
  Predicate<Bytes> of(MapShape map, NftMaps maps, ScopeReport.Tally tally) throws IOException {
    String name = set(map.name());
    if (name == null) {
      return ALL;
    }
    Optional<MapShape> set = maps.find(name);
    Optional<String> objection =
        set.isEmpty() ? Optional.of("the set does not exist") : objection(set.get(), map);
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

  /** Returns the name of the map's set of backends if that set exists and has no element. */
  Optional<String> emptySet(MapShape map, NftMaps maps) throws IOException {
    String name = set(map.name());
    Optional<MapShape> set = name == null ? Optional.empty() : maps.find(name);
    if (set.isEmpty() || objection(set.get(), map).isPresent()) {
      return Optional.empty();
    }
    Set<Bytes> known = new HashSet<>();
    maps.list(set.get(), each -> known.add(each.key()));
    return set.filter(unused -> known.isEmpty()).map(MapShape::name);
  }

  /** A set of backends needs no timeout, but single keys. */
  private static Optional<String> objection(MapShape set, MapShape map) {
    return set.key().equals(map.data())
        ? Optional.of("its keys are intervals").filter(unused -> set.intervals())
        : Optional.of("its keys have the type " + set.key() + ", not " + map.data());
  }

  /** That of the longest glob that fits: it says most of the map. */
  private @Nullable String set(String map) {
    return sets.entrySet().stream()
        .filter(each -> new MapGlobs(List.of(each.getKey())).match(map))
        .max(Comparator.comparingInt(each -> each.getKey().length()))
        .map(Map.Entry::getValue)
        .orElse(null);
  }
}
