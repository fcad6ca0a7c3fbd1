package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link StateFiles} up to date with the pending changes and the watched process, and
 * loads them after a restart. Confined to the endpoint's thread.
 */
final class StateSaver {
  private static final Logger log = LoggerFactory.getLogger(StateSaver.class);

  private final OverrideConfig config;
  private final StateFiles files;
  private final OverrideLedger ledger;
  private final WatchedProcess watched;
  private boolean unsaved;
  private boolean savedPendingChanges;
  private boolean checkpointIsDue = true;
  private long checkpoint;
  private @Nullable String problem;

  StateSaver(OverrideConfig config, OverrideLedger ledger, WatchedProcess watched) {
    this.config = config;
    this.files = new StateFiles(config.directory(), config.kind());
    this.ledger = ledger;
    this.watched = watched;
  }

  void markChanged() {
    unsaved = true;
  }

  void markChangedIf(boolean changed) {
    unsaved |= changed;
  }

  void onProcessReplaced() {
    checkpointIsDue = true;
  }

  /** Makes the next {@link #save} replace all files. */
  void requestCheckpoint() {
    checkpointIsDue = true;
    unsaved = true;
  }

  /** Returns why the last save has failed, or null. */
  @Nullable String problem() {
    return problem;
  }

  void save() {
    if (!unsaved) {
      return;
    }
    try {
      boolean newCheckpoint = checkpointIsDue || watched.state.needsCheckpoint();
      if (newCheckpoint) {
        checkpointIsDue = true;
        FieldWriter contents = StateFiles.newContents().writeI64(++checkpoint);
        watched.state.encodeCheckpoint(contents);
        files.write(StateFiles.checkpoint(checkpoint), contents, /* durable= */ false);
      }
      FieldWriter contents = StateFiles.newContents();
      ledger.encode(contents);
      watched.state.encode(
          contents
              .writeI64(checkpoint)
              .writeLatin1(watched.started.toString())
              .writeBoolean(watched.written));
      // A power loss also ends HAProxy, and the records show which overrides have ended here.
      // Only the pending changes must therefore survive it.
      files.write(StateFiles.STATE, contents, savedPendingChanges || ledger.pendingCount() > 0);
      if (newCheckpoint) {
        files.delete(StateFiles.checkpoint(checkpoint - 1));
      }
      savedPendingChanges = ledger.pendingCount() > 0;
      checkpointIsDue = false;
      problem = null;
      unsaved = false;
    } catch (IOException e) {
      problem = e.toString();
    }
  }

  void load() {
    FieldReader saved = files.read(StateFiles.STATE);
    if (saved == null) {
      return;
    }
    try {
      ledger.decode(saved);
      savedPendingChanges = ledger.pendingCount() > 0;
      checkpoint = saved.readI64();
      String process = saved.readLatin1();
      boolean wasWritten = saved.readBoolean();
      FieldReader large = files.read(StateFiles.checkpoint(checkpoint));
      if (large != null && large.readI64() == checkpoint) {
        watched.state.decode(large, saved);
        watched.started = Instant.parse(process);
        watched.written = wasWritten;
        watched.writtenBeforeRestart = wasWritten;
      }
    } catch (IllegalArgumentException e) {
      log.warn("The saved state of {} is ignored: {}.", config.kind().word(), e.getMessage());
    }
  }
}
