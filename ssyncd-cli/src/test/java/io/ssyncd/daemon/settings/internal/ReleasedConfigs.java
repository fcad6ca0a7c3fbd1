package io.ssyncd.daemon.settings.internal;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.parser.ConfigDocument;
import com.typesafe.config.parser.ConfigDocumentFactory;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.testkit.release.UpgradeSteps;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Reads the configuration files recorded for an earlier release, and supplies the certificates and
 * key that they refer to.
 */
final class ReleasedConfigs {
  private static final String PLACEHOLDER = "ETC/";

  private final Path etc;
  private final UpgradeSteps steps;

  /** Creates certificates and a shared key in an empty directory. */
  ReleasedConfigs(Path etc) throws Exception {
    this(etc, UpgradeSteps.read());
  }

  ReleasedConfigs(Path etc, UpgradeSteps steps) throws Exception {
    this.steps = steps;
    this.etc = etc;
    Authority.create(etc, "prod").issue("lb1", 825, etc);
    Path key = Files.writeString(etc.resolve("cluster.key"), "0123456789abcdef".repeat(4));
    Files.setPosixFilePermissions(key, PosixFilePermissions.fromString("rw-------"));
  }

  /** Returns the configuration files in the directory recorded for a release. */
  static List<Path> listConfigFiles(Path baseline) throws IOException {
    try (Stream<Path> files = Files.list(baseline)) {
      return files.filter(file -> file.toString().endsWith(".conf")).sorted().toList();
    }
  }

  /**
   * Returns the file that lists the {@link #values} that the release read from the given
   * configuration file.
   */
  static Path valuesFile(Path config) {
    return Path.of(config.toString().replaceFirst("\\.conf$", ".values"));
  }

  /** Reads a file as a user would after the upgrade steps: without the removed keys and values. */
  Settings read(Path config) throws IOException, SettingsException {
    String text = Files.readString(config).replace(" " + PLACEHOLDER, " " + etc + "/");
    ConfigDocument document = ConfigDocumentFactory.parseString(text);
    var entries = ConfigFactory.parseString(text).resolve().getConfig("ssyncd").entrySet();
    for (var entry : entries) {
      if (isRemoved(entry.getKey())) {
        document = document.withoutPath("ssyncd." + entry.getKey());
      }
    }
    try {
      return read(document);
    } catch (SettingsException e) {
      for (var entry : entries) {
        String path = "ssyncd." + entry.getKey();
        if (isNamed(entry.getKey(), " = " + entry.getValue().unwrapped())
            && String.valueOf(e.getMessage()).contains(path)) {
          document = document.withoutPath(path);
        }
      }
      return read(document);
    }
  }

  private Settings read(ConfigDocument document) throws IOException, SettingsException {
    return SettingsFile.read(Files.writeString(etc.resolve("ssyncd.conf"), document.render()));
  }

  /** Returns whether the upgrade steps excuse the absence of a line of {@link #values}. */
  boolean isExcused(String recordedLine) {
    String key = recordedLine.split(" =", 2)[0];
    return isRemoved(key) || isNamed(key, recordedLine.substring(key.length()));
  }

  private boolean isRemoved(String key) {
    return isNamed(key, "")
        && SettingCatalog.all().stream().noneMatch(entry -> matches(entry.path(), key));
  }

  private boolean isNamed(String key, String suffix) {
    return steps.names().stream()
        .filter(name -> name.endsWith(suffix))
        .anyMatch(name -> matches(name.substring(0, name.length() - suffix.length()), key));
  }

  /** An upper-case component of a key in the reference stands for any name. */
  private static boolean matches(String referenceKey, String key) {
    String[] words = referenceKey.split("\\.", -1);
    List<String> path = key.contains("\"") ? ConfigUtil.splitPath(key) : List.of(key.split("\\."));
    return words.length == path.size()
        && IntStream.range(0, words.length)
            .allMatch(i -> words[i].equals(path.get(i)) || i > 0 && words[i].matches("[A-Z]+"));
  }

  /** Returns the effective value of every key, defaults included, as {@code key = value} lines. */
  List<String> values(Path config) throws IOException, SettingsException {
    return read(config).values().entrySet().stream()
        .map(entry -> entry.getKey() + " = " + entry.getValue().replace(etc + "/", PLACEHOLDER))
        .map(String::strip)
        .toList();
  }
}
