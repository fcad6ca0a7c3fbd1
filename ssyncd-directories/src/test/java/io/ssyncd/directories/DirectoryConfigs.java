package io.ssyncd.directories;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Creates the settings of shared directories for tests that do not depend on their values. */
public final class DirectoryConfigs {
  private DirectoryConfigs() {}

  public static DirectoryConfig typical(String name, Path path) {
    return new DirectoryConfig(
        name,
        path,
        List.of(),
        List.of(),
        List.of(),
        Duration.ofMillis(500),
        128L << 20,
        Duration.ofMinutes(1),
        Duration.ZERO,
        Duration.ofHours(1),
        Duration.ofDays(7),
        10,
        List.of(),
        5,
        Duration.ofMinutes(1));
  }
}
