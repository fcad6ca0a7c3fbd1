package io.ssyncd.sink.nft;

import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.FieldType;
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
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads the valid backends of each map, from the set that {@code nft.backends} names or else from
 * nftlb's rules.
 */
final class NftBackendSets {
  private static final Pattern NFTLB_MAP = Pattern.compile("(\\S+ nftlb )persist-(.+)");

  /** Where the backends were read. This decides what an element with another backend does. */
  enum Origin {
    /** The backends are unknown, so every element is accepted. */
    NONE,
    /** The rules can test the same set, and replace such an element themselves. */
    CONFIGURED_SET,
    /** The element's client cannot connect, and each attempt refreshes the element. */
    NFTLB,
    /**
     * The element's client is still forwarded to the backend, which may be gone or only draining.
     * In dsr mode, nftlb's rules are the same for both.
     */
    NFTLB_DSR
  }

  /** The map values that select a backend on this host, in the kernel's byte layout. */
  record ValidBackends(Origin origin, Set<Bytes> values) {
    static final ValidBackends UNKNOWN = new ValidBackends(Origin.NONE, Set.of());

    boolean accepts(Bytes value) {
      return origin == Origin.NONE || values.contains(value);
    }

    boolean isFromNftlb() {
      return origin == Origin.NFTLB || origin == Origin.NFTLB_DSR;
    }
  }

  private final Map<String, String> sets;

  /**
   * @param sets maps each glob of map names to the name of its backend set
   */
  NftBackendSets(Map<String, String> sets) {
    this.sets = sets;
  }

  /**
   * Reads the map's valid backends from the kernel.
   *
   * @param notes receives a note if the configured set is unusable
   */
  ValidBackends load(MapShape map, NftMaps maps, Consumer<String> notes) throws IOException {
    String name = backendSetNameForMap(map.name());
    if (name == null) {
      return loadFromNftlbRules(map, maps);
    }
    Optional<MapShape> set = maps.find(name);
    Optional<String> objection =
        set.isEmpty() ? Optional.of("the set does not exist") : findIncompatibility(set.get(), map);
    if (objection.isPresent()) {
      notes.accept(
          "The backend set "
              + name
              + " cannot be used, because "
              + objection.get()
              + ". Elements are written without checking that their backend exists.");
      return ValidBackends.UNKNOWN;
    }
    Set<Bytes> known = new HashSet<>();
    maps.list(set.get(), each -> known.add(each.key()));
    return new ValidBackends(Origin.CONFIGURED_SET, known);
  }

  /**
   * Reads the backends of an nftlb farm. In the modes snat and dnat, the chain {@code nat-FARM}
   * translates their marks. In dsr and stlsdnat, the chain {@code FARM} schedules their addresses.
   */
  private static ValidBackends loadFromNftlbRules(MapShape map, NftMaps maps) throws IOException {
    Matcher name = NFTLB_MAP.matcher(map.name());
    // nftlb creates the map of static sessions first. Hand-written rules without it may use other
    // chains.
    if (!name.matches()
        || map.data().fields().size() != 1
        || maps.find(name.group(1) + "static-sessions-" + name.group(2)).isEmpty()) {
      return ValidBackends.UNKNOWN;
    }
    FieldType type = map.data().fields().get(0);
    String chain = name.group(1) + (type == FieldType.MARK ? "nat-" : "") + name.group(2);
    Origin origin = type == FieldType.ETHER_ADDR ? Origin.NFTLB_DSR : Origin.NFTLB;
    return maps.listBackendsInChain(chain, type)
        .map(values -> new ValidBackends(origin, values))
        .orElse(ValidBackends.UNKNOWN);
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
  @Nullable String backendSetNameForMap(String map) {
    return sets.entrySet().stream()
        .filter(each -> new MapGlobs(List.of(each.getKey())).match(map))
        .max(Comparator.comparingInt(each -> each.getKey().length()))
        .map(Map.Entry::getValue)
        .orElse(null);
  }
}
