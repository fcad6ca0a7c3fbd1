package io.ssyncd.embed.internal;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.concurrent.DeadlineTimer;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Batches one member's commands and proposes them in call order. At most one batch is in flight,
 * and it ends when this member applies it. Thread-safe.
 *
 * <p>Batches go to the log directly. {@code ClusterLink.propose} would refuse the first one until
 * every member had been started, and cannot tell whether a failed entry was ever sent.
 *
 * <p>An outvoted member proposes nothing. It would compute the results from its own state, and each
 * batch would renew grants that it may not know of.
 */
public final class RequestPipeline {
  public static final int MAX_PENDING = 16_384;
  public static final int MAX_PENDING_BYTES = 64 * 1024 * 1024;

  /** The reason for every failure while the member is outvoted. */
  public static final String OUTVOTED =
      "this member's state differs from the majority's (see the warning digest-differs)";

  private static final String NO_IDENTITY =
      "leases and transactions need the cluster's identity, which its stored data lacks; the"
          + " cluster gets one as soon as all members run, so start or remove the missing members";

  /**
   * How long the next batch waits for the callers of the previous one. Without this wait, callers
   * that write in a loop split into two alternating batches, and each write takes two commits.
   */
  private static final long LINGER_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

  /** Further busy threads count as pending requests, which bounds the blocked continuations. */
  private static final int UNCOUNTED_THREADS = 16;

  /** Receives exactly one call for each command. It may block. */
  public interface Callback {
    /**
     * Reports that the command is committed and applied on this member.
     *
     * @param value for a read, the key's value or null
     */
    void onResult(MapCommand.Result result, @Nullable Bytes value);

    /**
     * Reports a failure.
     *
     * @param sent whether the command was proposed, so that it may still take effect
     */
    void onFailure(boolean sent, String reason);
  }

  private record Request(Command command, Callback callback, long deadlineNanos, boolean limited) {}

  /** A proposed batch. Requests that time out leave it from the front. */
  private static final class InFlight {
    final Deque<Request> requests;
    final byte[] entry;
    final long sentNanos;
    final long deadlineNanos;
    volatile boolean needsRetry;
    volatile String lastError = "the leader has not confirmed it";

    InFlight(MemberRuntime runtime, Deque<Request> requests, byte[] entry, long deadlineNanos) {
      this.sentNanos = runtime.nanoTime();
      this.requests = requests;
      this.entry = entry;
      this.deadlineNanos = deadlineNanos;
    }
  }

  private final MemberRuntime runtime;
  private final Supplier<ClusterTime> time;
  private final long writer;
  private final ReplicatedLog raft;
  private final BooleanSupplier outvoted;
  private final MapLimits limits;
  private final Duration timeout;
  private final CompletionQueue completions;
  private final DeadlineTimer lingerTimer;
  private final Deque<Request> queued = new ArrayDeque<>();

  // A request counts as pending until its callback starts, so blocked callbacks cause back
  // pressure.
  private final AtomicInteger pending = new AtomicInteger();
  private final AtomicInteger pendingBytes = new AtomicInteger();

  private @Nullable InFlight inFlight;
  private long sequence;
  private long finished;
  private int expectedRequests;
  private long lingerUntilNanos;
  private long countRefusals;
  private long sizeRefusals;
  private volatile long lastConfirmedSendNanos;
  private volatile @Nullable String closeReason;

  public RequestPipeline(
      MemberRuntime runtime,
      Supplier<ClusterTime> time,
      ReplicatedLog raft,
      BooleanSupplier outvoted,
      MapLimits limits,
      Duration timeout,
      Executor threads,
      NodeLoop timer) {
    this.runtime = runtime;
    this.time = time;
    this.writer = runtime.random().nextLong();
    this.lastConfirmedSendNanos = runtime.nanoTime();
    this.lingerTimer = timer.newTimer(() -> sendNextBatch(/* sweepNeeded= */ false));
    this.raft = raft;
    this.outvoted = outvoted;
    this.limits = limits;
    this.timeout = timeout;
    this.completions = new CompletionQueue(runtime, threads);
  }

  /**
   * Queues a command. A refusal is reported on the calling thread.
   *
   * @param limited false for a renewal, release or expiry, which neither counts towards the limits
   *     nor is refused by them. The caller bounds their number.
   */
  public void submit(Command command, boolean limited, Callback callback) {
    String refusal = enqueue(command, callback, limited);
    if (refusal != null) {
      callback.onFailure(/* sent= */ false, refusal);
    }
  }

  private synchronized @Nullable String enqueue(
      Command command, Callback callback, boolean limited) {
    String refusal = refusal();
    if (refusal != null) {
      return refusal;
    }
    if (limited
        && pending.get() + Math.max(0, completions.busyThreads() - UNCOUNTED_THREADS)
            >= MAX_PENDING) {
      countRefusals++;
      return "this member has reached its limit of " + MAX_PENDING + " pending requests";
    }
    if (limited && pendingBytes.get() + command.encodedSize() > MAX_PENDING_BYTES) {
      sizeRefusals++;
      return "this member's pending requests have reached their limit of "
          + MAX_PENDING_BYTES
          + " bytes";
    }
    if (limited) {
      pending.incrementAndGet();
      pendingBytes.addAndGet(command.encodedSize());
    }
    queued.add(new Request(command, callback, runtime.nanoTime() + timeout.toNanos(), limited));
    sendNextBatch(/* sweepNeeded= */ false);
    return null;
  }

  /** Returns the random number that identifies this run of the member in the log. */
  public long writer() {
    return writer;
  }

  /** Returns when the last batch that this member has seen applied was first proposed. */
  public long lastConfirmedSendNanos() {
    return lastConfirmedSendNanos;
  }

  public boolean isIdle() {
    return pending.get() == 0;
  }

  /** Holds the requests back without a quorum, so that they can fail with a certain outcome. */
  private synchronized void sendNextBatch(boolean sweepNeeded) {
    if (inFlight != null || refusal() != null || (queued.isEmpty() && !sweepNeeded)) {
      return;
    }
    if (!sweepNeeded
        && queued.size() < expectedRequests
        && runtime.nanoTime() - lingerUntilNanos < 0) {
      lingerTimer.runBy(lingerUntilNanos);
      return;
    }
    LogStatus status = raft.status();
    boolean leads = status.role() == Role.LEADER;
    if (!status.quorum() || !time.get().isKnown()) {
      return;
    }
    long nowMs = time.get().millis();
    History history = History.of(raft).at(nowMs);
    if (!history.isKnown()) {
      refuseWithoutIdentity();
    }
    if (queued.isEmpty() && !(sweepNeeded && leads)) {
      return;
    }
    Deque<Request> requests = takeBatch(history);
    List<Command> commands = requests.stream().map(Request::command).toList();
    History usedHistory =
        commands.stream().anyMatch(Command::needsHistory) ? history : History.NONE;
    Bytes batch =
        new MapBatch(writer, ++sequence, nowMs, leads, limits, usedHistory, commands).encode();
    inFlight =
        new InFlight(
            runtime,
            requests,
            EntryCodec.encode(new Entry.Service(MapService.CODE, batch)),
            requests.isEmpty()
                ? runtime.nanoTime() + timeout.toNanos()
                : requests.getLast().deadlineNanos());
    propose(inFlight);
  }

  /** Fails the leading requests that need a history. Later ones fail when their turn comes. */
  private void refuseWithoutIdentity() {
    while (!queued.isEmpty() && queued.element().command().needsHistory()) {
      finish(queued.remove(), callback -> callback.onFailure(/* sent= */ false, NO_IDENTITY));
    }
    completions.dispatch();
  }

  private Deque<Request> takeBatch(History history) {
    Deque<Request> requests = new ArrayDeque<>();
    Set<Bytes> keysRead = new HashSet<>();
    int space = EntryCodec.MAX_SERVICE_BYTES - MapBatch.headerBytes(history);
    while (!queued.isEmpty() && queued.element().command().encodedSize() <= space) {
      Command command = queued.element().command();
      if (command.needsHistory() && !history.isKnown()) {
        break;
      }
      if (command instanceof MapCommand read && read.type() == MapCommand.Type.READ) {
        keysRead.add(read.key());
      } else if (writesAnyOf(keysRead, command)) {
        // A read takes its value after the whole batch, so it would see this later write.
        break;
      }
      space -= command.encodedSize();
      requests.add(queued.remove());
    }
    return requests;
  }

  private static boolean writesAnyOf(Set<Bytes> keys, Command command) {
    if (command instanceof TransactionCommand transaction) {
      return !keys.isEmpty()
          && transaction.writes().stream().anyMatch(write -> keys.contains(write.key()));
    }
    return command instanceof MapCommand write && keys.contains(write.key());
  }

  private void propose(InFlight batch) {
    batch.needsRetry = false;
    var unused =
        raft.propose(batch.entry)
            .whenComplete(
                (committed, error) -> {
                  if (error == null) {
                    batch.lastError = "this member lags behind the leader";
                  } else {
                    batch.lastError =
                        String.valueOf(
                            Objects.requireNonNullElse(error.getCause(), error).getMessage());
                    batch.needsRetry = true;
                  }
                });
  }

  /** Completes the batch in flight if the state contains it. Runs on the log's thread. */
  public synchronized void onApplied(MapState state) {
    InFlight batch = inFlight;
    MapState.Receipt receipt = state.receipt(writer);
    if (batch == null
        || receipt == null
        || receipt.sequence() != sequence
        || outvoted.getAsBoolean()) {
      return;
    }
    lastConfirmedSendNanos = batch.sentNanos;
    int index = receipt.results().length() - batch.requests.size();
    for (Request request : batch.requests) {
      MapCommand.Result result = MapCommand.Result.BY_CODE.get(receipt.results().at(index++));
      Bytes value =
          request.command() instanceof MapCommand read && read.type() == MapCommand.Type.READ
              ? MapState.valueOf(state.entries(read.map()).get(read.key()))
              : null;
      finish(request, callback -> callback.onResult(result, value));
    }
    inFlight = null;
    expectedRequests =
        queued.size() > batch.requests.size() ? 0 : queued.size() + batch.requests.size();
    lingerUntilNanos = runtime.nanoTime() + LINGER_NANOS;
    sendNextBatch(state.hasExpiredEntries(time.get()::millis));
    completions.dispatch();
  }

  /** Handles timeouts and retries, and lets a leader remove expired entries. */
  public void tick(boolean sweepNeeded) {
    checkRequests(sweepNeeded);
    completions.tick();
  }

  private synchronized void checkRequests(boolean sweepNeeded) {
    if (outvoted.getAsBoolean()) {
      failPending(OUTVOTED);
    }
    long now = runtime.nanoTime();
    InFlight batch = inFlight;
    if (batch != null) {
      failOverdue(batch.requests, now, /* sent= */ true, () -> batch.lastError);
      if (now - batch.deadlineNanos >= 0) {
        // Once the next batch is applied, its higher sequence number fences this one off.
        inFlight = null;
      } else if (batch.needsRetry) {
        propose(batch);
      }
    }
    failOverdue(
        queued,
        now,
        /* sent= */ false,
        () ->
            raft.status().quorum()
                ? "earlier requests are still pending"
                : describeMissingQuorum());
    sendNextBatch(sweepNeeded);
    completions.dispatch();
  }

  private void failOverdue(
      Deque<Request> requests, long now, boolean sent, Supplier<String> cause) {
    BooleanSupplier overdue =
        () -> !requests.isEmpty() && now - requests.element().deadlineNanos() >= 0;
    if (overdue.getAsBoolean()) {
      String reason = "it timed out after " + timeout.toMillis() + " ms (" + cause.get() + ")";
      while (overdue.getAsBoolean()) {
        finish(requests.remove(), callback -> callback.onFailure(sent, reason));
      }
    }
  }

  /** Explains the lack of a quorum, with the connection error of each unreachable member. */
  public String describeMissingQuorum() {
    StringJoiner text =
        new StringJoiner("; ")
            .add(Objects.requireNonNullElse(raft.outside(), "there is no quorum"));
    for (LogMember member : raft.members()) {
      String failure = raft.failure(member.name());
      if (failure != null) {
        text.add(member.name() + ": " + failure);
      }
    }
    return text.toString();
  }

  private void finish(Request request, Consumer<Callback> outcome) {
    finished++;
    runtime.wakeAll(this);
    completions.add(
        () -> {
          if (request.limited()) {
            pending.decrementAndGet();
            pendingBytes.addAndGet(-request.command().encodedSize());
          }
          outcome.accept(request.callback());
        });
  }

  /**
   * Blocks until the requests submitted so far have an outcome, the deadline passes, or the thread
   * is interrupted. The expiry of another holder is not awaited, because the next leader repeats
   * it.
   */
  public synchronized void awaitEarlierRequests(long deadlineNanos) {
    List<Request> open = new ArrayList<>(inFlight == null ? List.of() : inFlight.requests);
    open.addAll(queued);
    int awaited = open.size();
    while (awaited > 0 && open.get(awaited - 1).command() instanceof LeaseCommand.Expire) {
      awaited--;
    }
    long submitted = finished + awaited;
    try {
      while (finished < submitted && deadlineNanos - runtime.nanoTime() > 0) {
        runtime.waitOn(this, Duration.ofNanos(deadlineNanos - runtime.nanoTime()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Fails all pending and later requests. Keep calling {@link #tick} until {@link #isIdle}. */
  public synchronized void close(String reason) {
    closeReason = Objects.requireNonNullElse(closeReason, reason);
    failPending(reason);
  }

  private void failPending(String reason) {
    if (inFlight != null) {
      inFlight.requests.forEach(
          each -> finish(each, callback -> callback.onFailure(/* sent= */ true, reason)));
      inFlight = null;
    }
    queued.forEach(each -> finish(each, callback -> callback.onFailure(/* sent= */ false, reason)));
    queued.clear();
    completions.dispatch();
  }

  /** Waits up to a second for running callbacks, which the JVM's exit would otherwise cut off. */
  public void awaitCallbacks() {
    try {
      completions.awaitIdle(Duration.ofSeconds(1));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns why all requests are refused now, or null. */
  public @Nullable String refusal() {
    return closeReason == null && outvoted.getAsBoolean() ? OUTVOTED : closeReason;
  }

  public Optional<String> closeReason() {
    return Optional.ofNullable(closeReason);
  }

  public synchronized List<NodeStatus.QueueStatus> queues() {
    return List.of(
        new NodeStatus.QueueStatus("map requests", pending.get(), MAX_PENDING, countRefusals),
        new NodeStatus.QueueStatus(
            "map request bytes", pendingBytes.get(), MAX_PENDING_BYTES, sizeRefusals));
  }
}
