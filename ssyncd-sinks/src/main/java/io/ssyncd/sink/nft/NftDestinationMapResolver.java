package io.ssyncd.sink.nft;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.table.TableView;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Determines which replicated records belong in which nftables map. A map receives its own records,
 * and the entries of the xt_recent tables that {@code nft.from-recent} assigns to it.
 */
final class NftDestinationMapResolver {
  private final NftConfig config;
  private final Map<String, XtRecentToNftConverter> recent;

  NftDestinationMapResolver(NftConfig config) {
    this.config = config;
    this.recent =
        config.fromRecent().entrySet().stream()
            .collect(
                Collectors.toMap(
                    Map.Entry::getKey, each -> new XtRecentToNftConverter(each.getValue())));
  }

  /**
   * Returns the converter for the xt_recent tables that {@code nft.from-recent} assigns to the map,
   * if any.
   */
  Optional<XtRecentToNftConverter> findXtRecentConverterForMap(String map) {
    return Optional.ofNullable(recent.get(map));
  }

  /**
   * Returns the other nftables maps that are filled from the same xt_recent tables as the given
   * map. Typically the result is the IPv6 counterpart of an IPv4 map, or vice versa.
   */
  List<String> otherMapsWithSameSourceTables(String map) {
    return recent.entrySet().stream()
        .filter(each -> !each.getKey().equals(map))
        .filter(
            each ->
                findXtRecentConverterForMap(map)
                    .filter(each.getValue()::hasSameTableNamePattern)
                    .isPresent())
        .map(Map.Entry::getKey)
        .toList();
  }

  boolean isMapSelectedInConfig(String map) {
    return config.maps().match(map);
  }

  /** Returns the maps into which the records of the given map or xt_recent table are written. */
  Set<Scope> destinationMapsFor(Scope sourceTableOrMap) {
    if (sourceTableOrMap.kind() == Kind.NFT) {
      return Set.of(sourceTableOrMap);
    }
    return recent.entrySet().stream()
        .filter(each -> each.getValue().matchesXtRecentTablePattern(sourceTableOrMap))
        .map(each -> new Scope(Kind.NFT, each.getKey()))
        .collect(Collectors.toSet());
  }

  /**
   * Returns the names of the nftables maps that have replicated records and are selected by the
   * {@code nft.maps} setting.
   */
  Set<String> mapsWithRecords(TableView replicatedState) {
    Set<Scope> maps = new HashSet<>();
    replicatedState.counts().keySet().forEach(scope -> maps.addAll(destinationMapsFor(scope)));
    return maps.stream()
        .map(Scope::name)
        .filter(this::isMapSelectedInConfig)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /**
   * Returns the number of replicated records for a map. A client that is in two xt_recent tables
   * counts twice.
   */
  int countRecords(String map, TableView replicatedState) {
    return replicatedState.counts().getOrDefault(new Scope(Kind.NFT, map), 0)
        + findXtRecentConverterForMap(map)
            .map(clients -> clients.countEntriesInMatchingTables(replicatedState))
            .orElse(0);
  }
}
