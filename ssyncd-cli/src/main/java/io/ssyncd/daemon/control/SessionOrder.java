package io.ssyncd.daemon.control;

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
final class SessionOrder {
  private SessionOrder() {}

  /** Identifies a group of records: one service of a farm, or a whole table or map. */
  private record Part(Kind kind, String scope, Fields fields) implements Comparable<Part> {
    private static final Comparator<Part> ORDER =
        Comparator.comparing(Part::kind).thenComparing(Part::scope).thenComparing(Part::fields);

    static Part of(SessionKey key, Fields fields) {
      return new Part(key.kind(), key.scopeName(), fields);
    }

    @Override
    public int compareTo(Part other) {
      return ORDER.compare(this, other);
    }
  }

  /**
   * A record with its sort key.
   *
   * @param name the alias of a hidden session key, or null if the key is shown
   * @param key the key as the local proxy knows it, because stored keys may identify a service by
   *     label or by position
   */
  private record Placed(@Nullable String name, SessionKey key, SessionRecord record)
      implements Comparable<Placed> {
    @Override
    public int compareTo(Placed other) {
      if (name == null || other.name == null) {
        int order = Boolean.compare(name != null, other.name != null);
        order = order != 0 ? order : key.order(other.key);
        return order != 0 ? order : record.key().order(other.record.key());
      }
      return name.compareTo(other.name);
    }
  }

  /**
   * Sorts records by farm or table, then by service, then by key. Hidden keys come last and are
   * sorted by alias, because a client that can insert its own keys could otherwise discover them by
   * binary search.
   */
  static List<SessionRecord> readable(Collection<SessionRecord> records, Masked masked) {
    List<SessionRecord> all = new ArrayList<>(records.size());
    for (List<SessionRecord> part : parts(records, masked.json())) {
      part.stream()
          .map(record -> placed(record, masked))
          .sorted()
          .forEach(placed -> all.add(placed.record()));
    }
    return all;
  }

  private static Placed placed(SessionRecord record, Masked masked) {
    SessionKey key = record.key();
    return new Placed(
        masked.hides(key) ? masked.json().name(key) : null,
        masked.json().known().here(key).orElse(key),
        record);
  }

  /** Groups records by Pound service or by table, in display order. No group is empty. */
  static Collection<List<SessionRecord>> parts(
      Collection<SessionRecord> records, SessionJson json) {
    // Group by stored service first, so that the local service name is looked up once per service
    // instead of once per session.
    Map<Part, List<SessionRecord>> kept = new HashMap<>();
    for (SessionRecord record : records) {
      SessionKey key = record.key();
      kept.computeIfAbsent(Part.of(key, json.partAsKept(key)), part -> new ArrayList<>())
          .add(record);
    }
    SortedMap<Part, List<SessionRecord>> parts = new TreeMap<>();
    for (List<SessionRecord> equal : kept.values()) {
      SessionKey first = equal.get(0).key();
      parts
          .computeIfAbsent(Part.of(first, json.part(first)), part -> new ArrayList<>())
          .addAll(equal);
    }
    return parts.values();
  }
}
