package io.ssyncd.system.service;

import io.ssyncd.daemon.Services;
import io.ssyncd.system.kind.LinesDaemon;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * Starts the ssyncd daemon with two sample plug-ins: a record kind and the {@link
 * ReplicatedNameSet} state machine.
 */
public final class NamesDaemon {
  private NamesDaemon() {}

  /** Registers the sample state machine and starts the daemon with the given arguments. */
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
