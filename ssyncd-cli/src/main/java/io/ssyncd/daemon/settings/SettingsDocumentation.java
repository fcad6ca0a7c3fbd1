package io.ssyncd.daemon.settings;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigParseOptions;
import io.ssyncd.session.Kind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Lists all configuration keys for the generated documentation. The type, range and default of each
 * key are recorded by parsing a sample that contains every section. The descriptions come from
 * {@link SettingDescriptions}.
 */
public final class SettingsDocumentation {
  /**
   * A sample configuration that is parsed to discover all keys. It contains each section once,
   * except those of the record kinds, which are in separate resource files. Upper-case words are
   * placeholders for names that the operator chooses. The paths need not exist.
   */
  private static final String SAMPLE_CONFIG =
      """
      ssyncd {
        node = NAME
        cluster { members { NAME { address = "127.0.0.1:1" } }, tls { enabled = false } }
        legacy { listen = "127.0.0.1:2", allow = ["127.0.0.1"] }
        promotion { probes { NAME {} }, probe-addresses { NAME = "127.0.0.1" } }
        files { sets { NAME { path = /srv/files } } }
        data { sets { NAME { zfs = tank/live, copies = tank/copies } } }
        directories { sets { NAME { path = /srv/uploads } } }
      }
      """;

  private SettingsDocumentation() {}

  /** Returns all configuration keys, in the order of {@link SettingDescriptions}. */
  public static List<Setting> all() {
    Map<String, ConfigKeyRecorder.KeySpec> keySpecs = keysReadByParser();
    keySpecs.putAll(SettingsDocumentationOverrides.overridesByConfigKey());
    List<Setting> all = new ArrayList<>();
    SettingDescriptions.descriptionsByConfigKey()
        .forEach(
            (path, text) -> {
              ConfigKeyRecorder.KeySpec spec = keySpecs.get(path);
              if (spec != null) {
                String type = spec.type().isEmpty() ? "text" : spec.type();
                all.add(new Setting(path, type, spec.defaultValue(), spec.required(), text));
              }
            });
    return all;
  }

  /**
   * Returns the keys that the configuration parser reads, indexed by their path below {@code
   * ssyncd}.
   */
  static Map<String, ConfigKeyRecorder.KeySpec> keysReadByParser() {
    ConfigKeyRecorder keys = new ConfigKeyRecorder();
    Config file = ConfigFactory.parseString(SAMPLE_CONFIG);
    for (Kind kind : RecordKinds.readersByKind().keySet()) {
      file = file.withValue("ssyncd." + kind.word(), loadSampleConfigSection(kind));
    }
    SettingsFile.discoverConfigKeys(file.root(), keys);
    Map<String, ConfigKeyRecorder.KeySpec> keySpecs = new java.util.TreeMap<>();
    keys.recordedKeysExceptSections()
        .forEach((path, spec) -> keySpecs.put(path.replaceFirst("^ssyncd\\.", ""), spec));
    keySpecs.remove("ssyncd");
    return keySpecs;
  }

  /**
   * Loads the resource {@code /ssyncd/KIND.conf} of a record kind. The resource lists each key of
   * that kind's section once, with a comment that describes the key.
   */
  private static ConfigObject loadSampleConfigSection(Kind kind) {
    return ConfigFactory.parseResources(
            SettingsDocumentation.class,
            "/ssyncd/" + kind.word() + ".conf",
            ConfigParseOptions.defaults().setAllowMissing(true))
        .root();
  }

  /**
   * Returns the description of each configuration key of a record kind, in the order of the kind's
   * resource file.
   */
  static Map<String, String> descriptionsByConfigKey(Kind kind) {
    Map<String, String> texts = new LinkedHashMap<>();
    collectDescriptions(kind.word(), loadSampleConfigSection(kind), texts);
    return texts;
  }

  private static void collectDescriptions(
      String path, ConfigObject section, Map<String, String> texts) {
    section.entrySet().stream()
        .sorted(Comparator.comparingInt(key -> key.getValue().origin().lineNumber()))
        .forEach(
            key -> {
              String keyPath = path + "." + key.getKey();
              if (key.getValue() instanceof ConfigObject inner) {
                collectDescriptions(keyPath, inner, texts);
              } else {
                texts.put(
                    keyPath,
                    key.getValue().origin().comments().stream()
                        .map(String::strip)
                        .collect(Collectors.joining(" ")));
              }
            });
  }

  /** Formats a duration in configuration file syntax, such as {@code 5 min}. */
  static String formatDuration(java.time.Duration time) {
    long ms = time.toMillis();
    if (ms % 3_600_000 == 0 && ms > 0) {
      return ms / 3_600_000 + " h";
    } else if (ms % 60_000 == 0 && ms > 0) {
      return ms / 60_000 + " min";
    }
    return ms % 1000 == 0 ? ms / 1000 + " s" : ms + " ms";
  }

  /** Formats a size in configuration file syntax, such as {@code 16 MiB}. */
  static String formatSize(long bytes) {
    return bytes % (1024 * 1024) == 0 ? bytes / (1024 * 1024) + " MiB" : bytes + " bytes";
  }

  /** Lists the allowed values of an enum setting, in the form "one of a, b". */
  static String describeEnumValues(Enum<?>[] constants) {
    List<String> words = new ArrayList<>();
    for (Enum<?> constant : constants) {
      words.add(constant.name().toLowerCase(Locale.ROOT));
    }
    return "one of " + String.join(", ", words);
  }
}
