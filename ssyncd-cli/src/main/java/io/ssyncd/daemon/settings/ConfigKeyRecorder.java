package io.ssyncd.daemon.settings;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records the keys that are read from a {@link ConfigSection} and its subsections, with their types
 * and defaults. The configuration reference is generated from these records.
 */
class ConfigKeyRecorder {
  /** A recorder that ignores keys, for callers that need only the parsed settings. */
  static final ConfigKeyRecorder NO_OP =
      new ConfigKeyRecorder() {
        @Override
        void recordKey(String path, KeySpec spec) {}
      };

  /**
   * A key's type, its default, and whether the key is required. An unknown type or default is an
   * empty string.
   */
  record KeySpec(String type, String defaultValue, boolean required) {
    static KeySpec optionalKey(String type, String defaultValue) {
      return new KeySpec(type, defaultValue, /* required= */ false);
    }

    static KeySpec requiredKey(String type) {
      return new KeySpec(type, "", /* required= */ true);
    }
  }

  private static final KeySpec UNSPECIFIED = KeySpec.optionalKey("", "");

  private final Map<String, KeySpec> keys = new LinkedHashMap<>();
  private final List<String> sections = new ArrayList<>();

  /**
   * Records that the parser looked up a configuration key, without recording a type or default.
   * Does nothing if the key has already been recorded.
   */
  final void recordKeyIfAbsent(String path) {
    if (!keys.containsKey(path)) {
      recordKey(path, UNSPECIFIED);
    }
  }

  final void recordOptionalKey(String path, String type, String defaultValue) {
    recordKey(path, KeySpec.optionalKey(type, defaultValue));
  }

  final void recordRequiredKey(String path) {
    KeySpec before = keys.get(path);
    recordKey(path, KeySpec.requiredKey(before == null ? "" : before.type()));
  }

  final void recordSection(String path) {
    sections.add(path);
  }

  void recordKey(String path, KeySpec spec) {
    keys.put(path, spec);
  }

  Map<String, KeySpec> recordedKeysExceptSections() {
    Map<String, KeySpec> found = new LinkedHashMap<>(keys);
    sections.forEach(found::remove);
    return found;
  }
}
