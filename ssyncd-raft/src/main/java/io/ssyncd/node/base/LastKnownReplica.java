package io.ssyncd.node.base;

import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.table.SessionTable;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Provides the newest records that this member has without a quorum.
 *
 * <p>A restarted member applies only the entries that it knows to be committed. The newest sessions
 * may be in the rest of its log, so this class builds a temporary copy from the stored snapshot and
 * the whole log. The copy is only written to, and compared with, the proxies and the kernel. Its
 * last entries may be uncommitted, so it can include sessions or deletions that a later leader
 * discards. Thread-safe.
 */
public final class LastKnownReplica {
  private static final Logger log = LoggerFactory.getLogger(LastKnownReplica.class);

  private final ReplicatedLog raft;
  private final TableView replicated;
  private final Set<Integer> serviceCodes;
  private final BooleanSupplier caughtUp;
  private final AtomicReference<@Nullable TableView> copy = new AtomicReference<>();
  private boolean logWasRead;

  /**
   * @param serviceCodes the codes of the other state machines in the log, which the copy omits
   * @param caughtUp whether this member has applied the committed log once since its start
   */
  public LastKnownReplica(
      ReplicatedLog raft,
      TableView replicated,
      Set<Integer> serviceCodes,
      BooleanSupplier caughtUp) {
    this.raft = raft;
    this.replicated = replicated;
    this.serviceCodes = serviceCodes;
    this.caughtUp = caughtUp;
  }

  /** Returns the temporary copy while it is ahead, and otherwise the replicated state. */
  public TableView current() {
    TableView loaded = copy.get();
    return loaded == null || isObsolete(loaded) ? replicated : loaded;
  }

  /** Builds the copy if this member needs one, and returns whether it did. Blocks on disk I/O. */
  public synchronized boolean loadIfNeeded() throws IOException, InterruptedException {
    ReplicaState state = raft.replicaState();
    if (logWasRead
        || state == ReplicaState.FOLLOWING
        || state == ReplicaState.CUT_OFF
        || caughtUp.getAsBoolean()) {
      return false;
    }
    SessionTable loaded = SessionTable.omittingServices(serviceCodes);
    raft.replayStoredEntries(loaded);
    logWasRead = true;
    if (isObsolete(loaded)) {
      return false;
    }
    copy.set(loaded);
    log.info(
        "This member has had no quorum since it started. It read {} records from its own Raft log,"
            + " up to entry {}.",
        loaded.counts().values().stream().mapToLong(Integer::longValue).sum(),
        loaded.appliedIndex());
    return true;
  }

  /** Returns whether {@link #current} has all entries that this member had stored at its start. */
  public synchronized boolean isComplete() {
    return logWasRead || caughtUp.getAsBoolean() || raft.replicaState() == ReplicaState.CUT_OFF;
  }

  /** Frees the copy once the replicated state has replaced it, and returns whether it did. */
  public boolean releaseIfObsolete() {
    TableView loaded = copy.get();
    return loaded != null && isObsolete(loaded) && copy.compareAndSet(loaded, null);
  }

  private boolean isObsolete(TableView loaded) {
    return caughtUp.getAsBoolean() || replicated.appliedIndex() >= loaded.appliedIndex();
  }
}
