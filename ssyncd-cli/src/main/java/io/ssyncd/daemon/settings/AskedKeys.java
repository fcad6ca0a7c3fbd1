package io.ssyncd.daemon.settings;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records the keys that are read from a {@link Section} and its subsections, with their types and
 * defaults. The configuration reference is generated from these records.
 */
class AskedKeys {
  /** A recorder that ignores keys, for callers that need only the parsed settings. */
  static final AskedKeys NOT_NOTED =
      new AskedKeys() {
        @Override
        void noted(String path, Asked asked) {}
      };

  /**
   * A key's type, its default, and whether the key is required. An unknown type or default is an
   * empty string.
   */
  record Asked(String type, String fallback, boolean required) {
    static Asked optionalKey(String type, String fallback) {
      return new Asked(type, fallback, /* required= */ false);
    }

    static Asked requiredKey(String type) {
      return new Asked(type, "", /* required= */ true);
    }
  }

  private static final Asked ANYTHING = Asked.optionalKey("", "");

  private final Map<String, Asked> keys = new LinkedHashMap<>();
  private final List<String> sections = new ArrayList<>();

  /** Records that a key was looked up, without overwriting a known type. */
  final void looked(String path) {
    if (!keys.containsKey(path)) {
      noted(path, ANYTHING);
    }
  }

  /** Records an optional key with its type and default value. */
  final void read(String path, String type, String fallback) {
    noted(path, Asked.optionalKey(type, fallback));
  }

  /** Records that a key is mandatory. */
  final void required(String path) {
    Asked before = keys.get(path);
    noted(path, Asked.requiredKey(before == null ? "" : before.type()));
  }

  /** Records that the path is a section rather than a single value. */
  final void section(String path) {
    sections.add(path);
  }

  void noted(String path, Asked asked) {
    keys.put(path, asked);
  }

  /** Returns all recorded keys except sections. */
  Map<String, Asked> keys() {
    Map<String, Asked> found = new LinkedHashMap<>(keys);
    sections.forEach(found::remove);
    return found;
  }
}
