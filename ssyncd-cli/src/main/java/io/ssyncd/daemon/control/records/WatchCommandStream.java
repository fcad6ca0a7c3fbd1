package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.response.RecordResponses.WatchItem;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.SecretRedactor;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.ClearOrPurgeWatermark;
import io.ssyncd.table.state.TableListener;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Streams changes of the replicated state to one {@code ssyncdctl watch} client, in log order. Each
 * change is a JSON item with the fields {@code index} (the log index) and {@code op} (put, delete,
 * clear or restored).
 *
 * <p>The stream also contains items that have a log index but no {@code op}. Such an item is sent:
 *
 * <ul>
 *   <li>for a log entry that does not match the client's filter;
 *   <li>as a heartbeat every {@link #HEARTBEAT_INTERVAL};
 *   <li>once, to notify the client that its search skipped secret session keys.
 * </ul>
 *
 * <p>A client that falls more than {@value #MAX_QUEUED_CHANGES} changes behind receives an error
 * and is disconnected.
 */
final class WatchCommandStream implements TableListener {
  static final int MAX_QUEUED_CHANGES = 1 << 18;

  /** The idle time after which the client is sent a heartbeat. */
  static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(5);

  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final BlockingQueue<QueuedStateChange> queue = new LinkedBlockingQueue<>();
  private final AtomicInteger depth = new AtomicInteger();
  private final ChangeFilter filter;
  private final SecretRedactor redactor;
  private final Predicate<SessionKey> existsUnderOtherKey;
  private volatile boolean overrun;
  private volatile boolean evicted;

  /**
   * Creates a change stream for one client.
   *
   * <p>A session's key can change. For example, a key that identifies the Pound service by its
   * position in pound.cfg may be replaced by a key with the service's name. The stream omits the
   * deletion of the old key, because the session still exists.
   *
   * @param existsUnderOtherKey tests whether a deleted session still exists under another key
   */
  WatchCommandStream(
      ChangeFilter filter, SecretRedactor redactor, Predicate<SessionKey> existsUnderOtherKey) {
    this.filter = filter;
    this.redactor = redactor;
    this.existsUnderOtherKey = existsUnderOtherKey;
  }

  /**
   * A queued change to the replicated state: either an applied log entry or, if {@code
   * isSnapshotRestore} is true, a snapshot that replaced the entire state.
   */
  private record QueuedStateChange(long index, @Nullable Entry entry, boolean isSnapshotRestore) {

    /**
     * Returns how much of the client's queue capacity this change uses: one unit for the log entry,
     * plus one unit for each record mutation in the entry.
     */
    int queueSlotsUsed() {
      return 1 + mutationsInLogEntry(entry).size();
    }
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    Entry applied = outcome == Outcome.APPLIED ? entry : null;
    enqueue(new QueuedStateChange(index, applied, /* isSnapshotRestore= */ false));
  }

  @Override
  public void restored(long index) {
    enqueue(new QueuedStateChange(index, null, /* isSnapshotRestore= */ true));
  }

  private void enqueue(QueuedStateChange change) {
    if (overrun || depth.addAndGet(change.queueSlotsUsed()) > MAX_QUEUED_CHANGES) {
      overrun = true;
    } else {
      queue.add(change);
    }
  }

  /**
   * Ends the stream to free a control connection for a newer client. May be called from any thread.
   */
  void evictToMakeRoomForNewClient() {
    evicted = true;
    // The streaming thread may be blocked on the empty queue. Add a dummy entry to wake the thread,
    // so that it ends the stream immediately.
    queue.add(new QueuedStateChange(0, null, /* isSnapshotRestore= */ false));
  }

  /**
   * Sends changes to the {@code ssyncdctl watch} client. The stream ends when the client
   * disconnects or falls too far behind. It also ends when the control socket is at its connection
   * limit and evicts this client for a newer one.
   *
   * @param lastAppliedIndex the index of the last log entry applied before the stream starts
   * @throws IOException if the client has disconnected
   */
  void sendChangesUntilDisconnected(ControlResponse reply, long lastAppliedIndex)
      throws IOException, InterruptedException {
    reply.sendItem(positionItem(lastAppliedIndex));
    reply.flush();
    long last = lastAppliedIndex;
    boolean skipReported = false;
    while (!overrun) {
      QueuedStateChange next = queue.poll(HEARTBEAT_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
      if (evicted) {
        reply.sendError(
            ExitCode.TRY_AGAIN,
            "the daemon ended this ssyncdctl watch to free a control connection for a newer client;"
                + " run the command again");
        return;
      }
      if (next == null) {
        reply.sendItem(positionItem(last));
      } else {
        last = next.index();
        depth.addAndGet(-next.queueSlotsUsed());
        sendChangesThatMatchFilter(next, reply);
      }
      if (redactor.wereSecretKeysExcludedFromSearch() && !skipReported) {
        reply.sendItem(new WatchItem("", RecordView.NONE, last, /* secretsSkipped= */ true));
        skipReported = true;
      }
      if (queue.isEmpty()) {
        reply.flush();
      }
    }
    reply.sendError(
        ExitCode.TRY_AGAIN,
        "the daemon ended this ssyncdctl watch, because its output fell more than "
            + MAX_QUEUED_CHANGES
            + " changes behind; run the command again");
  }

  private void sendChangesThatMatchFilter(QueuedStateChange queuedChange, ControlResponse reply)
      throws IOException {
    List<Change> changes = findChanges(queuedChange);
    for (Change change : changes) {
      reply.sendItem(
          new WatchItem(
              change.op(),
              new RecordView(change.record()),
              queuedChange.index(),
              /* secretsSkipped= */ false));
    }
    if (changes.isEmpty()) {
      reply.sendItem(positionItem(queuedChange.index()));
    }
  }

  private List<Change> findChanges(QueuedStateChange queuedChange) {
    if (queuedChange.isSnapshotRestore()) {
      return filter.matchesOperation("restored")
          ? List.of(new Change("restored", JSON.objectNode()))
          : List.of();
    }
    List<Mutation> mutations = mutationsInLogEntry(queuedChange.entry());
    if (!mutations.isEmpty()) {
      return mutations.stream().flatMap(this::toChangeIfWatched).toList();
    }
    if (queuedChange.entry() instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && !clear.equals(ClearOrPurgeWatermark.NO_OP)) {
      Scope scope = clear.scope();
      return toClearIfWatched(clear.kind(), scope == null ? null : scope.name()).toList();
    }
    return List.of();
  }

  private static List<Mutation> mutationsInLogEntry(@Nullable Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      return batch.mutations();
    }
    return entry instanceof Entry.Purge purge ? purge.deletes() : List.of();
  }

  private Stream<Change> toChangeIfWatched(Mutation change) {
    if (change instanceof Mutation.Put put) {
      SessionRecord session = put.session();
      return filter.matchesRecordChange("put", session.key())
          ? Stream.of(new Change("put", redactor.recordToJson(session)))
          : Stream.empty();
    }
    if (change instanceof Mutation.Delete delete) {
      return filter.matchesRecordChange("delete", delete.key())
              && !existsUnderOtherKey.test(delete.key())
          ? Stream.of(new Change("delete", redactor.keyToJson(delete.key())))
          : Stream.empty();
    }
    return toClearIfWatched(change.scope().kind(), change.scope().name());
  }

  private Stream<Change> toClearIfWatched(Kind kind, @Nullable String farmOrTableName) {
    if (!filter.matchesBulkChange("clear", kind, farmOrTableName)) {
      return Stream.empty();
    }
    ObjectNode node = JSON.objectNode().put("kind", kind.word());
    return Stream.of(
        new Change("clear", farmOrTableName == null ? node : node.put("scope", farmOrTableName)));
  }

  private static WatchItem positionItem(long index) {
    return new WatchItem("", RecordView.NONE, index, /* secretsSkipped= */ false);
  }

  private record Change(String op, ObjectNode record) {}
}
