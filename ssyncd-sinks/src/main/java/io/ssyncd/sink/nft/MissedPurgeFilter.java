package io.ssyncd.sink.nft;

import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftEntry;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Selects the elements of a clear or purge that this member missed while it was down. Thread-safe.
 *
 * <p>The cluster keeps only the time of such a command, so an idle client that was never replicated
 * looks the same as a purged one. A host that may serve clients therefore removes only the elements
 * that it restored from its own replica.
 */
final class MissedPurgeFilter {
  private final Map<String, Set<SessionKey>> restoredKeysByMap = new ConcurrentHashMap<>();

  Predicate<Element> forWrite(WriteOrder order, MapShape map) {
    if (order.table().clearedOrPurgedAtMs(new Scope(Kind.NFT, map.name())).isEmpty()) {
      return element -> false;
    }
    Set<SessionKey> restored = restoredKeysByMap.getOrDefault(map.name(), Set.of());
    return element -> {
      SessionRecord local = NftEntry.of(map, element, System.currentTimeMillis()).toRecord();
      return (order.targetsIdleStandby() || restored.contains(local.key()))
          && order.table().isStaleCopyOfDeletedRecord(local);
    };
  }

  /** Call after a write has compared the whole map with the given records. */
  void onFullWrite(WriteOrder order, MapShape map, List<SessionRecord> records) {
    if (order.table().isLastKnown()) {
      restoredKeysByMap.put(
          map.name(), records.stream().map(SessionRecord::key).collect(Collectors.toSet()));
    } else {
      restoredKeysByMap.remove(map.name());
    }
  }
}
