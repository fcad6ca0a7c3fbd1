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
final class NftDesiredElements {
  private final MapShape map;
  private final TableView cluster;
  private final Optional<XtRecentToNftConverter> recent;
  private final NftRecordsToWrite records;
  private final Map<Bytes, Element> byKey;

  /**
   * The keys of the elements that were converted from xt_recent entries rather than taken from
   * replicated nftables records.
   */
  private final Set<Bytes> convertedKeys = new HashSet<>();

  /**
   * Determines which elements an nftables map should contain.
   *
   * @param cluster the replicated state
   * @param records the map's replicated records
   * @param recent converts the xt_recent entries that also belong in the map, if any
   * @param tally the write report, which counts the records that the map cannot hold as refused
   */
  NftDesiredElements(
      MapShape map,
      TableView cluster,
      NftRecordsToWrite records,
      Optional<XtRecentToNftConverter> recent,
      ScopeReport.Tally tally) {
    this.map = map;
    this.cluster = cluster;
    this.recent = recent;
    this.records = records;
    this.byKey = new HashMap<>(2 * records.records().size());
    for (SessionRecord record : records.records()) {
      Optional<NftEntry> entry = NftEntry.of(record);
      if (entry.isEmpty()) {
        tally.refused(
            Reason.TYPE_DIFFERS,
            () ->
                NftElementFormatter.formatKey(record.key())
                    + ": a newer ssyncd release wrote this element in an unknown format");
      } else if (!matchesMapKeyAndValueTypes(entry.get())) {
        tally.refused(Reason.TYPE_DIFFERS, () -> typeMismatchMessage(entry.get()));
      } else {
        put(entry.get());
      }
    }
    recent.ifPresent(clients -> addElementsFromXtRecentTables(clients, tally));
  }

  private boolean matchesMapKeyAndValueTypes(NftEntry entry) {
    return entry.keyType().equals(map.key()) && entry.dataType().equals(map.data());
  }

  private String typeMismatchMessage(NftEntry entry) {
    return "the replicated element has the type "
        + NftElementFormatter.formatType(entry.keyType(), entry.dataType())
        + ", but the local map has the type "
        + NftElementFormatter.formatType(map.key(), map.data());
  }

  private void put(NftEntry entry) {
    Element element = entry.element(map);
    byKey.put(element.key(), element);
  }

  private void addElementsFromXtRecentTables(
      XtRecentToNftConverter converter, ScopeReport.Tally tally) {
    if (!XtRecentToNftConverter.isAddressToMarkMap(map)) {
      int count = converter.countEntriesInMatchingTables(cluster);
      String type = NftElementFormatter.formatType(map.key(), map.data());
      tally.refused(
          Reason.TYPE_DIFFERS,
          count,
          "nft.from-recent needs a map from addresses to marks, but this map has the"
              + " type "
              + type);
      return;
    }
    int taken = 0;
    for (NftEntry entry : converter.convertEntriesToMapElements(map, cluster)) {
      Element known = byKey.get(entry.key());
      boolean isLater = known == null || entry.endMs() > known.endMs();
      if (isLater && entry.usedMs() > replicatedDeletionTimeMs(entry)) {
        put(entry);
        convertedKeys.add(entry.element(map).key());
        taken++;
      }
    }
    if (taken > 0) {
      tally.note(
          taken
              + " elements of this nftables map were converted from the entries of "
              + converter
              + " (xt_recent tables named in nft.from-recent).");
    }
  }

  Collection<Element> allElements() {
    return byKey.values();
  }

  /** Returns the keys to look up in the kernel, or empty if the entire map must be listed. */
  Optional<Collection<Bytes>> keysToLookUpInKernel() {
    return records
        .deletedKeys()
        .map(
            gone -> {
              Set<Bytes> keys = new HashSet<>(byKey.keySet());
              keys.addAll(toKernelKeys(map, gone));
              return keys;
            });
  }

  /**
   * Converts record keys to the kernel's representation. Keys whose type does not match the map are
   * skipped.
   */
  static List<Bytes> toKernelKeys(MapShape map, Collection<OpaqueKey> recordKeys) {
    return recordKeys.stream()
        .filter(key -> NftEntry.keyType(key).filter(map.key()::equals).isPresent())
        .map(key -> map.key().swapMarks(NftEntry.registers(key)))
        .toList();
  }

  /** Returns whether an element with the given key should be in the map. */
  boolean containsKey(Bytes key) {
    return byKey.containsKey(key);
  }

  /**
   * Returns whether the client's replicated element lasts as long as the local one. If not, the
   * client has used this host since the element was replicated.
   */
  boolean expiresNoEarlierThan(Element localElement) {
    Element replicated = byKey.get(localElement.key());
    return replicated != null
        && replicated.endMs() + NftElementWriter.EXPIRY_TOLERANCE_MS >= localElement.endMs();
  }

  /**
   * Returns whether the cluster deleted this element's record, and the element's client has sent no
   * packet to this host since the deletion.
   */
  boolean isSupersededByReplicatedDeletion(Element localElement, long nowMs) {
    NftEntry entry = NftEntry.of(map, localElement, nowMs);
    long atMs = replicatedDeletionTimeMs(entry);
    if (recent.isPresent() && XtRecentToNftConverter.isAddressToMarkMap(map)) {
      atMs =
          Math.max(
              atMs,
              recent.get().findSourceEntryDeletionTimeMs(entry, cluster).orElse(Long.MIN_VALUE));
    }
    return entry.usedMs() < atMs;
  }

  /**
   * Returns whether the given element has been deleted from the replicated state since this write
   * began.
   */
  boolean wasDeletedInClusterDuringWrite(Element wanted, long nowMs) {
    NftEntry entry = NftEntry.of(map, wanted, nowMs);
    return cluster.get(NftEntry.key(map.name(), map.key(), entry.key())) == null
        && replicatedDeletionTimeMs(entry) != Long.MIN_VALUE
        && !convertedKeys.contains(wanted.key());
  }

  private long replicatedDeletionTimeMs(NftEntry entry) {
    return cluster
        .droppedAtMs(NftEntry.key(map.name(), map.key(), entry.key()))
        .orElse(Long.MIN_VALUE);
  }
}
