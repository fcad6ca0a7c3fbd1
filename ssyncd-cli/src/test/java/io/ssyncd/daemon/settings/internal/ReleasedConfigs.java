package io.ssyncd.daemon.settings.internal;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.tls.Authority;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reads the configuration files recorded for an earlier release, and supplies the certificates and
 * key that they refer to.
 */
final class ReleasedConfigs {
  private static final String PLACEHOLDER = "ETC/";

  private final Path etc;

  /** Creates certificates and a shared key in an empty directory. */
  ReleasedConfigs(Path etc) throws Exception {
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

  Settings read(Path config) throws IOException, SettingsException {
    String text = Files.readString(config).replace(" " + PLACEHOLDER, " " + etc + "/");
    return SettingsFile.read(Files.writeString(etc.resolve("ssyncd.conf"), text));
  }

  /** Returns the effective value of every key, defaults included, as {@code key = value} lines. */
  List<String> values(Path config) throws IOException, SettingsException {
    return read(config).values().entrySet().stream()
        .map(entry -> entry.getKey() + " = " + entry.getValue().replace(etc + "/", PLACEHOLDER))
        .map(String::strip)
        .toList();
  }
}
