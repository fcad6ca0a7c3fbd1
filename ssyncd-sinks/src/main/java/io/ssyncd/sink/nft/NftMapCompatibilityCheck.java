package io.ssyncd.sink.nft;

import io.ssyncd.node.Readiness;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.table.TableView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Checks that a map's type and size fit the replicated records. Not thread-safe. */
final class NftMapCompatibilityCheck {
  /**
   * How many replicated records are sampled to check that their key and value types match the
   * nftables map. A sample is enough, because the records of a map normally have the same types.
   */
  private static final int TYPE_SAMPLE = 64;

  /**
   * The percentage by which the replicated records may exceed the map's size before the map counts
   * as too small. A small excess is normal, because deletions from the leader's full map take a
   * moment to replicate.
   */
  private static final int TOLERANCE_PERCENT = 1;

  /**
   * The map declaration and the digest of its replicated records at the last successful check. The
   * check is skipped while both stay the same.
   */
  private record LastSuccessfulCheck(MapShape map, String digest) {}

  private final NftDestinationMapResolver scopes;
  private final Map<String, LastSuccessfulCheck> passed = new HashMap<>();

  NftMapCompatibilityCheck(NftDestinationMapResolver scopes) {
    this.scopes = scopes;
  }

  Readiness checkMapCanHoldReplicatedElements(MapShape map, TableView table) {
    Scope scope = new Scope(Kind.NFT, map.name());
    if (scopes.findXtRecentConverterForMap(map.name()).isPresent()
        && !XtRecentToNftConverter.isAddressToMarkMap(map)) {
      return Readiness.notReady(
          "nft.from-recent needs a map from addresses to marks, but "
              + map.name()
              + " has another type");
    }
    LastSuccessfulCheck inputs = new LastSuccessfulCheck(map, table.digest(scope));
    if (inputs.equals(passed.get(map.name()))) {
      return Readiness.READY;
    }
    List<SessionRecord> records = table.records(scope);
    Readiness result =
        checkElementTypesMatchMap(map, records).worseOf(checkMapIsLargeEnough(map, records));
    if (!result.isProblem()) {
      passed.put(map.name(), inputs);
    }
    return result;
  }

  void retainCachedResultsFor(Set<String> maps) {
    passed.keySet().retainAll(maps);
  }

  private static Readiness checkElementTypesMatchMap(MapShape map, List<SessionRecord> records) {
    long nowMs = System.currentTimeMillis();
    return records.stream()
        .limit(TYPE_SAMPLE)
        .flatMap(record -> NftEntry.of(record).stream())
        .filter(entry -> entry.endMs() > nowMs)
        .filter(entry -> !entry.keyType().equals(map.key()) || !entry.dataType().equals(map.data()))
        .findFirst()
        .map(
            entry ->
                Readiness.notReady(
                    "the map %s has the type %s, but its replicated elements have the type %s"
                        .formatted(
                            map.name(),
                            NftElementFormatter.formatType(map.key(), map.data()),
                            NftElementFormatter.formatType(entry.keyType(), entry.dataType()))))
        .orElse(Readiness.READY);
  }

  /**
   * Checks that the unexpired replicated records fit into this host's map. The records come from
   * the leader's map, so an excess means that the leader's map is larger.
   */
  private static Readiness checkMapIsLargeEnough(MapShape map, List<SessionRecord> records) {
    long limit = map.size() * (100L + TOLERANCE_PERCENT) / 100;
    if (map.size() == 0 || records.size() <= limit) {
      return Readiness.READY;
    }
    long nowMs = System.currentTimeMillis();
    long live =
        records.stream()
            .map(NftEntry::of)
            .flatMap(Optional::stream)
            .filter(entry -> entry.endMs() > nowMs)
            .limit(limit + 1)
            .count();
    return live <= limit
        ? Readiness.READY
        : Readiness.notReady(
            "the map %s has the size %d, which is too small for its replicated elements"
                .formatted(map.name(), map.size()));
  }
}
