package io.ssyncd.sink.nft;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.KernelWarning;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftMaps;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether the cause of a warning from an earlier write to an nftables map still exists. The
 * warning cannot simply stay until the next write, because a follower may not write for months. An
 * operator may have fixed the cause long before, by clearing the map or loading rules. Thread-safe.
 */
final class NftWarningRechecker {
  static final String MISSING = KernelWarning.NFT_MAP_MISSING.code();
  static final String DIFFERS = KernelWarning.NFT_TYPE_DIFFERS.code();
  static final String FULL = KernelWarning.NFT_MAP_FULL.code();
  static final String UNAVAILABLE = KernelWarning.NFT_UNAVAILABLE.code();

  /** A map counts as nearly full at this percentage of its size. */
  private static final int NEARLY_FULL_PERCENT = 90;

  private final SharedNftConnection maps;
  private final NftDestinationMapResolver scopes;
  private volatile @Nullable TableView cluster;

  NftWarningRechecker(SharedNftConnection maps, NftDestinationMapResolver scopes) {
    this.maps = maps;
    this.scopes = scopes;
  }

  /** Remembers the replicated state for later checks. Called at the start of each write. */
  void setReplicatedState(TableView table) {
    cluster = table;
  }

  static boolean isNearlyFull(MapShape map, long elements) {
    return map.size() > 0 && elements * 100 >= (long) map.size() * NEARLY_FULL_PERCENT;
  }

  boolean isWarningResolved(String code, String map) {
    TableView replicatedState = cluster;
    if (replicatedState == null) {
      return false;
    }
    if (code.equals(UNAVAILABLE)) {
      return maps.tryQuery(in -> Optional.of(in.all()), Optional.empty()).isPresent();
    }
    int count = scopes.countRecords(map, replicatedState);
    return count == 0
        || code.equals(MISSING) && findMap(map).isPresent()
        || code.equals(FULL) && findMap(map).filter(now -> !isNearlyFull(now, count)).isPresent();
  }

  boolean areReportedProblemsResolved(ScopeReport report) {
    TableView replicatedState = cluster;
    if (replicatedState == null || report.complete()) {
      return replicatedState != null;
    }
    String map = report.scope().name();
    long missing = report.reasons().getOrDefault(Reason.TABLE_MISSING, 0L);
    return scopes.countRecords(map, replicatedState) == 0
        || report.mismatched() == 0 && report.refused() == missing && findMap(map).isPresent();
  }

  /**
   * Returns a warning if maps with replicated elements do not exist on this host, so that operators
   * learn of it before a failover.
   *
   * @param previousWarning the previous result, which is returned if the maps cannot be queried
   *     right now
   */
  Optional<Warning> warningForMissingMaps(
      TableView replicatedState, Optional<Warning> previousWarning) {
    return maps.tryQuery(in -> warningForMissingMaps(in, replicatedState), previousWarning);
  }

  private Optional<Warning> warningForMissingMaps(NftMaps kernelMaps, TableView replicatedState)
      throws IOException {
    List<String> missing = new ArrayList<>();
    for (String map : scopes.mapsWithRecords(replicatedState)) {
      if (kernelMaps.find(map).isEmpty()) {
        missing.add(map);
      }
    }
    return missing.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Warning(
                MISSING,
                "This host lacks these nftables maps: "
                    + String.join(", ", missing)
                    + ". If this host takes over, the clients recorded in those maps lose their"
                    + " backend assignment. Load the farm's nftables rules."));
  }

  private Optional<MapShape> findMap(String map) {
    return maps.tryQuery(in -> in.find(map), Optional.empty());
  }
}
