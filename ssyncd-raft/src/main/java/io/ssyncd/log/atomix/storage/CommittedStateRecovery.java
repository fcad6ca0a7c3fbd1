package io.ssyncd.log.atomix.storage;

import io.atomix.protocols.raft.impl.RaftContext;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.disk.CommitIndexFile;
import io.ssyncd.log.atomix.disk.CommitIndexFile.Content;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link CommitIndexFile} current, and applies the entries that it proves committed when
 * the member starts. Atomix would leave the state machine empty until a leader commits an entry.
 *
 * <p>Runs on the Raft thread, unless a method says otherwise.
 *
 * <p>A member writes its commit index to the file {@code committed} before it applies the entries,
 * and so before it acknowledges a write to its caller. The file is never synced, so it is checked
 * against the log. A power failure can cause these findings:
 *
 * <ul>
 *   <li>The log ends before the index. The member applies the whole log, if the term of the last
 *       entry proves that it came from a leader with the committed entries.
 *   <li>The log is longer than the file records. The member applies its log up to the index.
 *   <li>The file is missing or damaged, or the terms do not match. The member loads only its
 *       snapshot.
 *   <li>With {@code Durability.OS}, the host has rebooted. The member loads only its snapshot.
 * </ul>
 *
 * <p>In these cases the replica is {@code INCOMPLETE} until it has caught up with a leader.
 */
public final class CommittedStateRecovery implements DurabilityTrackingLogWriter.Observer {
  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  private final LogConfig config;
  private final RaftContext context;
  private final FatalErrorHandler halt;
  private final CompletableFuture<Void> recovered = new CompletableFuture<>();
  private @Nullable CommitIndexFile file;
  private Content content = Content.NONE;
  private long boot;
  private volatile long recoveredIndex;

  /** The highest index that the member may have applied before it stopped. */
  private volatile long formerIndex;

  public CommittedStateRecovery(LogConfig config, RaftContext context, FatalErrorHandler halt) {
    this.config = config;
    this.context = context;
    this.halt = halt;
  }

  /** Starts to load the snapshot and to apply the committed entries. Call before the first role. */
  public void start() {
    try {
      file = new CommitIndexFile(config.directory());
      OwnFiles.closeOne(config.directory().resolve(CommitIndexFile.FILE));
      // Without fsync, a power failure of a majority can undo commits. The leader then replaces
      // those entries, so this member must not apply them after a reboot.
      if (config.durability() == Durability.OS && Files.isReadable(BOOT_ID)) {
        boot = UUID.fromString(Files.readAllLines(BOOT_ID).get(0)).getLeastSignificantBits();
      }
      content =
          file.read()
              .filter(stored -> stored.boot() == 0 || stored.boot() == boot)
              .orElse(Content.NONE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    long lastIndex = context.getLogWriter().getLastIndex();
    long committed =
        context.getCluster().getConfiguration() == null
            ? 0
            : content.committedPrefixOf(LastLogPosition.of(context).term(), lastIndex);
    long snapshotIndex = CrashSafeSnapshotStore.of(context).index();
    recoveredIndex = Math.max(committed, snapshotIndex);
    formerIndex = Math.max(content.index(), lastIndex > content.logEnd() ? lastIndex : 0);
    if (committed > snapshotIndex) {
      context.setCommitIndex(committed);
      // The entry's own result, such as an expired Atomix session, is not a failure of the member.
      var unused =
          context.getServiceManager().apply(committed).handle((ok, e) -> recovered.complete(null));
    } else {
      EntryApplier.of(context).advance();
      context.getServiceManager().executor().execute(() -> recovered.complete(null));
    }
  }

  /** Blocks until the stored state is applied or the member stops. Call on another thread. */
  public void awaitRecovery() {
    recovered.join();
  }

  /** Returns the commit index that the member knew without a leader. Thread-safe. */
  public long recoveredIndex() {
    return recoveredIndex;
  }

  /** Returns whether the replica may lack entries that it held before the restart. Thread-safe. */
  public boolean isIncomplete() {
    return Math.max(recoveredIndex, context.getLastApplied()) < formerIndex;
  }

  /** Stores a new commit index. Call before the entries are applied, and so acknowledged. */
  public void onCommit() {
    long lastIndex = context.getLogWriter().getLastIndex();
    long index = Math.min(context.getCommitIndex(), lastIndex);
    // The current term proves nothing about the recovered index, because no leader confirmed it.
    if (index > recoveredIndex) {
      store(
          new Content(index, context.getTerm(), LastLogPosition.of(context).term(), 0, boot),
          lastIndex);
    }
  }

  @Override
  public void beforeAppend(long index) {
    // An append within the former log replaces entries, which were therefore never applied.
    formerIndex = Math.min(formerIndex, Math.max(index, content.index()));
    store(content, index);
  }

  @Override
  public void onCommittedEntryConflict(long index) {
    // The commit index stays on disk, so that an automatic restart does not discard the entry.
    String reason =
        "the leader lacks the committed log entry "
            + index
            + ", probably because a majority of the members lost data; this member may hold the"
            + " only copy; to follow the leader instead, move its data directory aside and start it"
            + " again";
    throw halt.halt(reason, new IllegalStateException(reason));
  }

  private void store(Content newContent, long logEnd) {
    boolean complete = Math.max(recoveredIndex, newContent.index()) >= formerIndex;
    content = newContent.withLogEnd(complete ? logEnd : 0);
    try {
      if (file != null) {
        file.write(content);
      }
    } catch (IOException e) {
      throw halt.haltForFailedWrite("cannot write the commit index to disk: " + e, e);
    }
  }

  /** Stops updating the file, and ends {@link #awaitRecovery}. Idempotent. */
  public void close() {
    if (!recovered.isDone()) {
      formerIndex = Long.MAX_VALUE;
      recovered.complete(null);
    }
    try (CommitIndexFile unused = file) {
      file = null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
