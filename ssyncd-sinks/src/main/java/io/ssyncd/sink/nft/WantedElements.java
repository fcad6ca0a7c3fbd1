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
 * What the cluster has for a map: its records, and the clients of xt_recent tables that belong
 * there. Of one client the latest end counts.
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
   * Looks them up.
   *
   * @param records those of the map
   * @param recent whose clients are taken in
   * @param tally is told whom the map cannot hold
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

  /** All of them. */
  Collection<Element> all() {
    return byKey.values();
  }

  /** The elements that are to be looked at; empty for the whole map. */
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

  /** The keys of records as the kernel has them, but for those of another type. */
  static List<Bytes> keys(MapShape map, Collection<OpaqueKey> of) {
    return of.stream()
        .filter(key -> NftEntry.keyType(key).filter(map.key()::equals).isPresent())
        .map(key -> map.key().swapMarks(NftEntry.registers(key)))
        .toList();
  }

  /** Whether the cluster has one of that key. */
  boolean has(Bytes key) {
    return byKey.containsKey(key);
  }

  /** Whether the cluster let go of an element that it does not have after its last packet here. */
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
