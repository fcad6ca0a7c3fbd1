package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.storage.log.entry.InitializeEntry;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.roster.IdentityStore;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.internal.InitialState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Turns a backup into the first snapshot and log entries of a new cluster. All founders write the
 * same entries, so the result is as if they had been replicated in term 1.
 *
 * <p>A marker file exists from the first change until the member has joined. After a crash in
 * between, the member has not taken part in Raft, so the next start discards the partial result.
 */
public final class BackupInstaller {
  private static final String MARKER = "restoring";
  private static final long TERM = 1;
  private static final long TIMESTAMP = 1;

  private final LogConfig config;
  private final RaftContext context;
  private final AcknowledgedIndexRecorder ledger;
  private final @Nullable InitialState state;
  private volatile CrashSafeSnapshotStore.@Nullable Draft prepared;

  /**
   * @param state null if this member was not given a backup
   */
  public BackupInstaller(
      LogConfig config,
      RaftContext context,
      AcknowledgedIndexRecorder ledger,
      @Nullable InitialState state) {
    this.config = config;
    this.context = context;
    this.ledger = ledger;
    this.state = state;
  }

  public static boolean hasJoinedCluster(Path directory) {
    return !Files.exists(marker(directory).path()) && RaftConfigurationFile.isStored(directory);
  }

  /** Deletes what an interrupted restore has written. Call this before the log is opened. */
  public static void discardInterruptedRestore(Path directory) throws LogRefusedException {
    ChecksummedFile marker = marker(directory);
    if (!Files.exists(marker.path())) {
      return;
    }
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (!file.endsWith(MARKER) && !file.endsWith(IdentityStore.FILE)) {
          Files.delete(file);
        }
      }
      marker.delete();
    } catch (IOException | UncheckedIOException e) {
      throw new LogRefusedException(
          "Cannot discard the interrupted restore in " + directory + ": " + e, e);
    }
  }

  private static ChecksummedFile marker(Path directory) {
    return new ChecksummedFile(directory, MARKER, 0);
  }

  /** Returns the backup's fingerprint, or 0 without a backup. */
  public long fingerprint() {
    return state == null ? 0 : state.fingerprint();
  }

  /** Returns the last log index that the backup covers, or 0 without a backup. */
  public long index() {
    return state == null ? 0 : state.index();
  }

  /** Writes the snapshot under a temporary name, once. This is slow, so avoid the Raft thread. */
  public void prepare() throws IOException {
    if (state == null || prepared != null) {
      return;
    }
    CrashSafeSnapshotStore.Draft snapshot =
        CrashSafeSnapshotStore.of(context).create(index(), System.currentTimeMillis());
    try {
      snapshot.write(AtomixServiceSnapshot.withoutSessions(index(), TIMESTAMP));
      StateMachineAdapter.writeSnapshot(
          snapshot, index(), MemberList.fromConfig(config).encode(), state::writeSnapshot);
      snapshot.finish();
    } catch (IOException | RuntimeException e) {
      snapshot.close();
      throw e;
    }
    prepared = snapshot;
  }

  /**
   * Installs the prepared snapshot. Runs on the Raft thread.
   *
   * @param join stores the rest of the member's state
   */
  public void install(Runnable join) {
    ChecksummedFile marker = marker(config.directory());
    marker.write(new byte[0]);
    try (CrashSafeSnapshotStore.Draft snapshot = Objects.requireNonNull(prepared)) {
      snapshot.adopt();
      prepared = null;
      context.setTerm(TERM);
      context.getLogWriter().reset(index());
      // A member stands for election only if its log reaches its snapshot. Every founder,
      // also one of release 1.3.0, must end its log at ClusterIdentity.origin().
      context.getLogWriter().append(new InitializeEntry(TERM, TIMESTAMP));
      context.getLogWriter().append(new InitializeEntry(TERM, TIMESTAMP));
      ledger.sync();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    join.run();
    marker.delete();
    // Every leader will have these entries. Atomix's first leader would otherwise step through all
    // earlier indexes when it commits.
    context.setCommitIndex(index() + 1);
    context.getServiceManager().applyAll(index() + 1);
  }

  /** Deletes a prepared snapshot that was not installed. */
  public void discardPrepared() {
    CrashSafeSnapshotStore.Draft unused = prepared;
    prepared = null;
    if (unused != null) {
      unused.close();
    }
  }
}
