package io.ssyncd.sink.nft;

import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.MapShape;
import io.ssyncd.source.nft.NftEntry;
import io.ssyncd.table.TableView;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The elements that an nftables map should contain: its replicated records, and the clients
 * converted from xt_recent tables. If a client occurs more than once, the latest expiry wins.
 */
final class WantedElements {
  private final MapShape map;
  private final TableView cluster;
  private final Optional<RecentClients> recent;
  private final ChangedRecords records;
  private final Map<Bytes, Element> byKey;

  /** The keys of the elements that come from xt_recent entries and have no record of their own. */
  private final Set<Bytes> translated = new HashSet<>();

  /**
   * Collects the desired elements of a map.
   *
   * @param records the map's replicated records
   * @param recent converts the xt_recent entries that also belong in the map, if any
   * @param tally receives the records that the map cannot hold
   */
  WantedElements(
      MapShape map,
      TableView cluster,
      ChangedRecords records,
      Optional<RecentClients> recent,
      ScopeReport.Tally tally) {
    this.map = map;
    this.cluster = cluster;
    this.recent = recent;
    this.records = records;
    this.byKey = new HashMap<>(2 * records.now().size());
    for (SessionRecord record : records.now()) {
      Optional<NftEntry> entry = NftEntry.of(record);
      if (entry.isEmpty()) {
        tally.refused(
            Reason.TYPE_DIFFERS,
            () ->
                ElementText.key(record.key())
                    + ": a newer ssyncd release wrote this element in an unknown format");
      } else if (!fits(entry.get())) {
        tally.refused(Reason.TYPE_DIFFERS, () -> differs(entry.get()));
      } else {
        put(entry.get());
      }
    }
    recent.ifPresent(clients -> take(clients, tally));
  }

  private boolean fits(NftEntry entry) {
    return entry.keyType().equals(map.key()) && entry.dataType().equals(map.data());
  }

  private String differs(NftEntry entry) {
    return "the replicated element has the type "
        + ElementText.type(entry.keyType(), entry.dataType())
        + ", but the local map has the type "
        + ElementText.type(map.key(), map.data());
  }

  private void put(NftEntry entry) {
    Element element = entry.element(map);
    byKey.put(element.key(), element);
  }

  private void take(RecentClients clients, ScopeReport.Tally tally) {
    if (!RecentClients.fit(map)) {
      int count = clients.count(cluster);
      String type = ElementText.type(map.key(), map.data());
      tally.refused(
          Reason.TYPE_DIFFERS,
          count,
          "nft.from-recent needs a map from addresses to marks, but this map has the"
              + " type "
              + type);
      return;
    }
    int taken = 0;
    for (NftEntry entry : clients.of(map, cluster)) {
      Element known = byKey.get(entry.key());
      boolean isLater = known == null || entry.endMs() > known.endMs();
      if (isLater && entry.usedMs() > droppedAtMs(entry)) {
        put(entry);
        translated.add(entry.element(map).key());
        taken++;
      }
    }
    if (taken > 0) {
      tally.note(
          taken
              + " elements of this nftables map were converted from the entries of "
              + clients
              + " (xt_recent tables named in nft.from-recent).");
    }
  }

  Collection<Element> all() {
    return byKey.values();
  }

  /** Returns the keys to look up in the kernel, or empty if the entire map must be listed. */
  Optional<Collection<Bytes>> keys() {
    return records
        .gone()
        .map(
            gone -> {
              Set<Bytes> keys = new HashSet<>(byKey.keySet());
              keys.addAll(keys(map, gone));
              return keys;
            });
  }

  /**
   * Converts record keys to the kernel's representation. Keys whose type does not match the map are
   * skipped.
   */
  static List<Bytes> keys(MapShape map, Collection<OpaqueKey> of) {
    return of.stream()
        .filter(key -> NftEntry.keyType(key).filter(map.key()::equals).isPresent())
        .map(key -> map.key().swapMarks(NftEntry.registers(key)))
        .toList();
  }

  /** Returns whether an element with the given key should be in the map. */
  boolean has(Bytes key) {
    return byKey.containsKey(key);
  }

  /**
   * Returns whether a local element was deleted from the replicated state after its last packet on
   * this host.
   */
  boolean isDropped(Element there, long nowMs) {
    NftEntry entry = NftEntry.of(map, there, nowMs);
    long atMs = droppedAtMs(entry);
    if (recent.isPresent() && RecentClients.fit(map)) {
      atMs = Math.max(atMs, recent.get().droppedAtMs(entry, cluster).orElse(Long.MIN_VALUE));
    }
    return entry.usedMs() < atMs;
  }

  /** Returns whether the deletion of a wanted element was committed after this write began. */
  boolean isDeletedMeanwhile(Element wanted, long nowMs) {
    NftEntry entry = NftEntry.of(map, wanted, nowMs);
    return cluster.get(NftEntry.key(map.name(), map.key(), entry.key())) == null
        && droppedAtMs(entry) != Long.MIN_VALUE
        && !translated.contains(wanted.key());
  }

  private long droppedAtMs(NftEntry entry) {
    return cluster
        .droppedAtMs(NftEntry.key(map.name(), map.key(), entry.key()))
        .orElse(Long.MIN_VALUE);
  }
}
