package io.ssyncd.daemon.control.records;

import io.ssyncd.daemon.control.api.RecordJsonConverter;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.node.Fields;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Sorts records for {@code ssyncdctl show} in an order that is stable between calls. */
final class RecordDisplayOrder {
  private RecordDisplayOrder() {}

  /** Identifies a group of records: one service of a farm, or a whole table or map. */
  private record RecordGroupKey(Kind kind, String scope, Fields fields) {
    static final Comparator<RecordGroupKey> ORDER =
        Comparator.comparing(RecordGroupKey::kind)
            .thenComparing(RecordGroupKey::scope)
            .thenComparing(RecordGroupKey::fields);

    static RecordGroupKey of(SessionKey key, Fields fields) {
      return new RecordGroupKey(key.kind(), key.scopeName(), fields);
    }
  }

  /**
   * A record together with the values by which it is sorted.
   *
   * @param secretKeyAlias the alias that is shown in place of a secret session key, or null if the
   *     key itself is shown
   * @param key the record's key, normalized with the local pound.cfg. A key can refer to its Pound
   *     service by name or by position, and normalizing makes both forms sort together.
   */
  private record SortableRecord(
      @Nullable String secretKeyAlias, SessionKey key, SessionRecord record)
      implements Comparable<SortableRecord> {
    @Override
    public int compareTo(SortableRecord other) {
      if (secretKeyAlias == null || other.secretKeyAlias == null) {
        int order = Boolean.compare(secretKeyAlias != null, other.secretKeyAlias != null);
        order = order != 0 ? order : key.order(other.key);
        return order != 0 ? order : record.key().order(other.record.key());
      }
      return secretKeyAlias.compareTo(other.secretKeyAlias);
    }
  }

  /**
   * Sorts records by farm or table, then by service, then by key. Records with a secret session key
   * come last, and are sorted by the key's alias. Sorting them by the real key would leak that key:
   * a client could insert its own keys and find the secret by binary search.
   */
  static List<SessionRecord> sortForDisplay(
      Collection<SessionRecord> records, SecretRedactor redactor) {
    List<SessionRecord> all = new ArrayList<>(records.size());
    for (List<SessionRecord> part : groupByService(records, redactor.nonRedactingConverter())) {
      part.stream()
          .map(record -> toSortable(record, redactor))
          .sorted()
          .forEach(sortable -> all.add(sortable.record()));
    }
    return all;
  }

  private static SortableRecord toSortable(SessionRecord record, SecretRedactor redactor) {
    SessionKey key = record.key();
    return new SortableRecord(
        redactor.shouldRedactKey(key) ? redactor.nonRedactingConverter().keyAlias(key) : null,
        redactor.nonRedactingConverter().localConfigLookup().here(key).orElse(key),
        record);
  }

  /** Groups records by Pound service or by table, in display order. No group is empty. */
  static Collection<List<SessionRecord>> groupByService(
      Collection<SessionRecord> records, RecordJsonConverter converter) {
    // A record can refer to its Pound service by name or by position in pound.cfg. First group the
    // records by that reference. Then resolve each reference in the local pound.cfg, and merge the
    // groups of the same service. This needs one lookup per group instead of one per record.
    Map<RecordGroupKey, List<SessionRecord>> byStoredService = new HashMap<>();
    for (SessionRecord record : records) {
      SessionKey key = record.key();
      byStoredService
          .computeIfAbsent(
              RecordGroupKey.of(key, converter.poundServiceFieldsFromKey(key)),
              part -> new ArrayList<>())
          .add(record);
    }
    SortedMap<RecordGroupKey, List<SessionRecord>> parts = new TreeMap<>(RecordGroupKey.ORDER);
    for (List<SessionRecord> equal : byStoredService.values()) {
      SessionKey first = equal.get(0).key();
      parts
          .computeIfAbsent(
              RecordGroupKey.of(first, converter.poundServiceFields(first)),
              part -> new ArrayList<>())
          .addAll(equal);
    }
    return parts.values();
  }
}
