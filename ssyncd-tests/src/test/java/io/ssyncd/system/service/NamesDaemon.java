package io.ssyncd.system.service;

import io.ssyncd.daemon.Services;
import io.ssyncd.system.kind.LinesDaemon;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** The daemon with one more kind of records, and a state machine beside its table. */
public final class NamesDaemon {
  private NamesDaemon() {}

  /** As the daemon's own. */
  public static void main(String[] args) {
    Services.add(
        settings -> {
          Path data = settings.node().dataDirectory();
          return Optional.of(new ReplicatedNameSet(createDirectory(data.resolveSibling("names"))));
        });
    LinesDaemon.main(args);
  }

  private static Path createDirectory(Path directory) {
    try {
      return Files.createDirectories(directory);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }
}
