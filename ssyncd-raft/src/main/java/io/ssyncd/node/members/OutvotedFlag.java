package io.ssyncd.node.members;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.log.file.AtomicFile.FsyncMode;
import io.ssyncd.log.file.OutvotedMarker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores whether a majority has contradicted this member's digest. An empty file beside the Raft
 * log keeps a restarted member from serving that state again. Only the node thread changes the
 * flag.
 */
public final class OutvotedFlag {
  private static final Logger log = LoggerFactory.getLogger(OutvotedFlag.class);

  private final Path file;
  private final Executor diskThread;
  private final Consumer<Boolean> listener;
  private volatile boolean outvoted;

  /** Loads the flag. The listener receives the loaded value and each change. */
  public OutvotedFlag(Path logDirectory, Executor diskThread, Consumer<Boolean> listener) {
    this.file = OutvotedMarker.in(logDirectory);
    this.diskThread = diskThread;
    this.listener = listener;
    this.outvoted = Files.exists(file);
    listener.accept(outvoted);
  }

  public boolean isSet() {
    return outvoted;
  }

  void set(boolean value) {
    diskThread.execute(() -> store(value));
    listener.accept(value);
    outvoted = value;
  }

  private void store(boolean value) {
    try {
      if (value) {
        AtomicFile.replace(
            file,
            file.resolveSibling("outvoted.new"),
            new byte[0],
            FsyncMode.CONTENT_AND_DIRECTORY);
      } else {
        Files.deleteIfExists(file);
      }
    } catch (IOException e) {
      log.warn(
          "Cannot update {}. After a restart, the previous result of the digest comparison applies"
              + " until this member reaches a majority.",
          file,
          e);
    }
  }
}
