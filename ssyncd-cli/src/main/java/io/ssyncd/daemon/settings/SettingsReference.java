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
 * All keys of the configuration file. Type, range and default are noted while the file is read, by
 * reading one that has each section; what a key is for stands in {@link SettingTexts}.
 */
public final class SettingsReference {
  /**
   * Each section once; names of the operator's in capitals. Nothing is there that it names. Those
   * of kinds are in files of theirs.
   */
  private static final String EVERY_SECTION =
      """
      ssyncd {
        node = NAME
        cluster { members { NAME { address = "127.0.0.1:1" } }, tls { enabled = false } }
        legacy { listen = "127.0.0.1:2", allow = ["127.0.0.1"] }
        files { sets { NAME { path = /srv/files } } }
        data { sets { NAME { zfs = tank/live, copies = tank/copies } } }
      }
      """;

  private SettingsReference() {}

  /** The keys, in the order of {@link SettingTexts}. */
  public static List<Setting> all() {
    Map<String, AskedKeys.Asked> asked = asked();
    asked.putAll(SettingForms.all());
    List<Setting> all = new ArrayList<>();
    SettingTexts.all()
        .forEach(
            (path, text) -> {
              AskedKeys.Asked how = asked.get(path);
              if (how != null) {
                String type = how.type().isEmpty() ? "text" : how.type();
                all.add(new Setting(path, type, how.fallback(), how.required(), text));
              }
            });
    return all;
  }

  /** What the daemon asks a file for, by path below {@code ssyncd}. */
  static Map<String, AskedKeys.Asked> asked() {
    AskedKeys keys = new AskedKeys();
    Config file = ConfigFactory.parseString(EVERY_SECTION);
    for (Kind kind : RecordKinds.all().keySet()) {
      file = file.withValue("ssyncd." + kind.word(), every(kind));
    }
    SettingsFile.look(file.root(), keys);
    Map<String, AskedKeys.Asked> asked = new java.util.TreeMap<>();
    keys.keys().forEach((path, how) -> asked.put(path.replaceFirst("^ssyncd\\.", ""), how));
    asked.remove("ssyncd");
    return asked;
  }

  /**
   * Every key of a kind's section, each once, behind a comment that says what it is for: from the
   * file {@code /ssyncd/KIND.conf} that is packed with its sink.
   */
  private static ConfigObject every(Kind kind) {
    return ConfigFactory.parseResources(
            SettingsReference.class,
            "/ssyncd/" + kind.word() + ".conf",
            ConfigParseOptions.defaults().setAllowMissing(true))
        .root();
  }

  /** What the keys of a kind's section are for, in the order of that file. */
  static Map<String, String> texts(Kind kind) {
    Map<String, String> texts = new LinkedHashMap<>();
    texts(kind.word(), every(kind), texts);
    return texts;
  }

  private static void texts(String path, ConfigObject section, Map<String, String> texts) {
    section.entrySet().stream()
        .sorted(Comparator.comparingInt(key -> key.getValue().origin().lineNumber()))
        .forEach(
            key -> {
              String its = path + "." + key.getKey();
              if (key.getValue() instanceof ConfigObject inner) {
                texts(its, inner, texts);
              } else {
                texts.put(
                    its,
                    key.getValue().origin().comments().stream()
                        .map(String::strip)
                        .collect(Collectors.joining(" ")));
              }
            });
  }

  /** A duration as one would write it. */
  static String text(java.time.Duration time) {
    long ms = time.toMillis();
    if (ms % 3_600_000 == 0 && ms > 0) {
      return ms / 3_600_000 + " h";
    } else if (ms % 60_000 == 0 && ms > 0) {
      return ms / 60_000 + " min";
    }
    return ms % 1000 == 0 ? ms / 1000 + " s" : ms + " ms";
  }

  /** A size as one would write it. */
  static String text(long bytes) {
    return bytes % (1024 * 1024) == 0 ? bytes / (1024 * 1024) + " MiB" : bytes + " bytes";
  }

  /** The words of a type. */
  static String words(Enum<?>[] constants) {
    List<String> words = new ArrayList<>();
    for (Enum<?> constant : constants) {
      words.add(constant.name().toLowerCase(Locale.ROOT));
    }
    return "one of " + String.join(", ", words);
  }
}
