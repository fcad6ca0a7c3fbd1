package io.ssyncd.log.atomix;

import io.atomix.protocols.raft.RaftServer;
import io.atomix.protocols.raft.cluster.impl.RaftMemberContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.service.RaftServiceContext;
import io.atomix.protocols.raft.storage.snapshot.Snapshot;
import io.atomix.protocols.raft.storage.snapshot.SnapshotWriter;
import io.atomix.utils.time.WallClockTimestamp;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes snapshots and drops the log before them, so that the log is bounded: a snapshot is taken
 * once the files of the log hold more than a bound and more than the last snapshot, which also
 * bounds the writing to twice the log's.
 *
 * <p>The thread that applies only notes what the state is; another one writes it into a file while
 * entries go on being applied. It counts only when that is whole and has its name, see {@link
 * SyncedSnapshots}. It gets it when the next entry has been applied, since Atomix reads a snapshot
 * back in when it is about to apply the entry after it, and when the members in reach have gone
 * past it, since it sends them a snapshot instead of the few entries they lack otherwise.
 *
 * <p>Runs on the server's thread, but for {@link #note}, which is on the one that applies, for
 * writing and naming, which have their own, and for {@link #now} and {@link #end}, which are for
 * any.
 */
final class SnapshotTaker {
  private static final Logger log = LoggerFactory.getLogger(SnapshotTaker.class);

  /** How long the other members and the next entry are waited for. */
  private static final long RIPE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How long the end waits for a snapshot that is being written. */
  private static final long END_SECONDS = 10;

  private final RaftContext context;
  private final Replica replica;
  private final LogFiles files;
  private final long boundBytes;
  private final Halt halt;
  private final ThreadPoolExecutor writer;
  private final List<CompletableFuture<Void>> waiting = new ArrayList<>();
  private final List<CompletableFuture<Void>> waitingForNext = new ArrayList<>();
  private final Set<CompletableFuture<Void>> open = ConcurrentHashMap.newKeySet();
  private volatile boolean ended;
  private Runnable onTaken = () -> {};
  private boolean writing;
  private @Nullable Taken taken;
  private long lastBytes;
  private volatile long ownIndex;

  private record Taken(Snapshot snapshot, long bytes, long at) {}

  /**
   * @param files the directory of log and snapshots
   * @param boundBytes above which a snapshot is taken
   */
  SnapshotTaker(RaftContext context, Replica replica, LogFiles files, long boundBytes, Halt halt) {
    this.context = context;
    this.replica = replica;
    this.files = files;
    this.boundBytes = boundBytes;
    this.halt = halt;
    this.writer =
        new ThreadPoolExecutor(
            1,
            1,
            1,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Threads.daemonFactory("ssyncd-snapshot-" + context.getName()));
    writer.allowCoreThreadTimeOut(true);
  }

  /** Looks whether there is anything to do. */
  void tick() {
    Taken ripening = taken;
    if (ripening != null) {
      if (ripe(ripening)) {
        taken = null;
        complete(ripening);
      }
    } else if (!writing && (!waiting.isEmpty() || due())) {
      begin();
    }
  }

  /**
   * Takes a snapshot soon, whatever the log's size.
   *
   * @param nudge puts an entry into the log, so that a snapshot of an idle log becomes ripe
   * @return done once a snapshot that is taken after this call counts, and the log before is gone;
   *     or fails with {@link LogUnavailableException} if the log ends before
   */
  CompletableFuture<Void> now(Runnable nudge) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    open.add(done);
    var unused = done.whenComplete((ok, error) -> open.remove(done));
    hand(() -> wanted(done, nudge), context.getThreadContext());
    if (ended) {
      end();
    }
    return done;
  }

  private void wanted(CompletableFuture<Void> done, Runnable nudge) {
    onTaken = nudge;
    // One that is under way began before this was asked for.
    (writing || taken != null ? waitingForNext : waiting).add(done);
  }

  /** The log has ended: nobody waits for a snapshot any more. */
  void end() {
    ended = true;
    LogUnavailableException why = new LogUnavailableException("the Raft log is closed");
    open.forEach(done -> done.completeExceptionally(why));
    writer.shutdown();
    try {
      if (!writer.awaitTermination(END_SECONDS, TimeUnit.SECONDS)) {
        log.warn(
            "Stopping while a snapshot is still being written. The next start deletes the"
                + " incomplete file.");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Index of the newest snapshot that this process has taken itself; 0 if none. */
  long ownIndex() {
    return ownIndex;
  }

  private boolean due() {
    long applied = context.getLastApplied();
    return context.getLog().isCompactable(applied)
        && files.logBytes() > Math.max(boundBytes, lastBytes);
  }

  private void begin() {
    writing = true;
    context.getServiceManager().executor().execute(this::note);
  }

  /** On the thread that applies: nothing changes meanwhile. */
  private void note() {
    halt.check();
    long index = context.getLastApplied();
    Snapshot current = context.getSnapshotStore().getCurrentSnapshot();
    if (current != null && index <= current.index()) {
      // Atomix calls entries applied that a snapshot holds, and reads that one in with the entry
      // after it: until then the table is not what the index says.
      hand(this::nothingNew, context.getThreadContext());
      return;
    }
    String failure = "cannot write the snapshot at index " + index;
    try {
      Snapshot snapshot = context.getSnapshotStore().newSnapshot(index, new WallClockTimestamp());
      List<SnapshotPart> parts = new ArrayList<>();
      for (RaftServiceContext service : context.getServices()) {
        parts.add(new SnapshotPart(service, replica, snapshot));
      }
      aside(() -> write(snapshot, parts), failure);
    } catch (RuntimeException e) {
      throw halt.now(failure + ": " + e, e);
    }
  }

  /** Runs on the thread that writes what may take long. */
  private void aside(Runnable task, String failure) {
    hand(
        () -> {
          try {
            task.run();
          } catch (Halt.HaltedError e) {
            log.debug("Abandoning the snapshot because the Raft log has halted.", e);
          } catch (RuntimeException | Error e) {
            Halt.HaltedError unused = halt.now(failure + ": " + e, e);
          }
        },
        writer);
  }

  /** Lets another thread go on, unless the log has ended. */
  private static void hand(Runnable task, Executor to) {
    try {
      to.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("Abandoning the snapshot because the Raft log is closed.", e);
    }
  }

  private void write(Snapshot snapshot, List<SnapshotPart> parts) {
    long bytes;
    try (SnapshotWriter to = snapshot.openWriter()) {
      parts.forEach(part -> part.writeTo(to.buffer()));
      bytes = to.buffer().position();
    }
    if (ended) {
      snapshot.delete();
    } else {
      hand(() -> written(snapshot, bytes), context.getThreadContext());
    }
  }

  /** There is one of this index or a newer one already. */
  private void nothingNew() {
    writing = false;
    release();
  }

  private void written(Snapshot snapshot, long bytes) {
    writing = false;
    taken = new Taken(snapshot, bytes, System.nanoTime());
    if (!waiting.isEmpty()) {
      onTaken.run();
    }
  }

  private boolean ripe(Taken one) {
    if (System.nanoTime() - one.at > RIPE_NANOS) {
      return true;
    }
    if (context.getLastApplied() <= one.snapshot.index()) {
      return false;
    }
    if (context.getRole() != RaftServer.Role.LEADER) {
      return true;
    }
    for (RaftMemberContext member : context.getCluster().getActiveMemberStates()) {
      if (member.getFailureCount() == 0 && member.getMatchIndex() <= one.snapshot.index()) {
        return false;
      }
    }
    return true;
  }

  private void complete(Taken one) {
    writing = true;
    aside(
        () -> {
          // On the disk when this returns: then the log that it replaces may go.
          one.snapshot.complete();
          ownIndex = one.snapshot.index();
          hand(() -> compact(one), context.getThreadContext());
        },
        "cannot save the snapshot at index " + one.snapshot.index());
  }

  private void compact(Taken one) {
    try {
      OpenReaders.compact(context, files.replaced(), one.snapshot.index());
    } catch (IOException e) {
      throw halt.now(
          "cannot compact the Raft log before index " + one.snapshot.index() + ": " + e, e);
    }
    aside(
        () -> {
          try {
            files.deleteReplaced();
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
          hand(() -> compacted(one), context.getThreadContext());
        },
        "cannot delete the log segments before index " + one.snapshot.index());
  }

  private void compacted(Taken one) {
    writing = false;
    lastBytes = one.bytes;
    log.info(
        "Saved a snapshot of {} bytes at index {}. The Raft log now uses {} bytes.",
        one.bytes,
        one.snapshot.index(),
        files.logBytes());
    release();
  }

  private void release() {
    List<CompletableFuture<Void>> done = new ArrayList<>(waiting);
    waiting.clear();
    waiting.addAll(waitingForNext);
    waitingForNext.clear();
    done.forEach(future -> future.complete(null));
  }
}
