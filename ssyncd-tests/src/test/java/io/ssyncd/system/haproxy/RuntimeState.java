package io.ssyncd.system.haproxy;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * What an operator can change in one HAProxy, as named lists of entries. The servers are one more
 * list, with keys such as "shop/a state" and "shop/a weight". An ACL's entries have empty values.
 */
record RuntimeState(Map<String, List<Entry>> lists) {
  static final String SERVERS = "servers";
  static final String STRING_MAP = "hosts.map";
  static final String REGEX_MAP = "paths.map";
  static final String ACL = "blocked.acl";
  static final List<String> FILES = List.of(STRING_MAP, REGEX_MAP, ACL);

  record Entry(String key, String value) {
    @Override
    public String toString() {
      return "'" + key + "'='" + value + "'";
    }
  }

  List<Entry> list(String name) {
    return Objects.requireNonNull(lists.get(name));
  }

  RuntimeState with(String name, List<Entry> entries) {
    Map<String, List<Entry>> changed = new HashMap<>(lists);
    changed.put(name, List.copyOf(entries));
    return new RuntimeState(changed);
  }

  /** Returns the values of a key's duplicates in their order, or nothing if the key is absent. */
  static List<String> valuesOf(List<Entry> entries, String key) {
    return entries.stream().filter(entry -> entry.key().equals(key)).map(Entry::value).toList();
  }

  static Set<String> keysOf(List<Entry> first, List<Entry> second) {
    Set<String> keys = new TreeSet<>();
    first.forEach(entry -> keys.add(entry.key()));
    second.forEach(entry -> keys.add(entry.key()));
    return keys;
  }
}
