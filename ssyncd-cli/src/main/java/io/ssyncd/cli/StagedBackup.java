package io.ssyncd.cli;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copy of a backup that {@code ssyncdctl snapshot restore --new-cluster} leaves in the data
 * directory. It survives restarts until the member has a leader.
 */
public final class StagedBackup {
  private static final Logger log = LoggerFactory.getLogger(StagedBackup.class);
  private static final long POLL_INTERVAL_MS = 100;

  private final Path file;
  private final boolean present;

  public StagedBackup(Path dataDirectory) {
    file = fileIn(dataDirectory);
    present = Files.exists(file);
  }

  public static Path fileIn(Path dataDirectory) {
    return dataDirectory.resolve("staged-backup");
  }

  /** Starts the member, with the backup if there is one. */
  public void start(SyncNode node) throws LogRefusedException {
    if (present) {
      node.start(file);
    } else {
      node.start();
    }
  }

  /**
   * Blocks until the member has a leader or stops. With a leader, deletes the copy, because it
   * would otherwise bring back old state when this member next loses its log.
   */
  public void deleteOnceJoined(SyncNode node, Future<?> stopped) throws InterruptedException {
    while (present && !stopped.isDone()) {
      if (node.status().leader() != null) {
        try {
          Files.deleteIfExists(file);
          log.info("This member has joined its cluster, and has deleted the staged backup.");
        } catch (IOException e) {
          log.error("Cannot delete {}, which is no longer needed. Delete it by hand.", file, e);
        }
        return;
      }
      Thread.sleep(POLL_INTERVAL_MS);
    }
  }
}
