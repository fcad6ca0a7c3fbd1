package io.ssyncd.log.atomix.client;

import io.atomix.cluster.MemberId;
import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.ReadConsistency;
import io.atomix.protocols.raft.protocol.CloseSessionRequest;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.atomix.base.FlushMonitor;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.base.ProposalResponse;
import io.ssyncd.log.atomix.base.RaftLogEventCounters;
import io.ssyncd.log.atomix.base.SlowDiskTimers;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.log.concurrent.DeadlineTimer;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queues this member's proposals and submits them as commands through one Raft client session. The
 * cluster applies each command sequence number only once, so a retry is always safe (Ongaro's
 * dissertation, section 6.3).
 *
 * <p>At most one request is in flight, because of an Atomix defect. The leader keeps a counter of
 * the expected sequence number, which is neither replicated nor synchronised. Concurrent requests
 * or a leader change can leave that counter too low, and the next command then blocks forever. A
 * keep-alive request resets the counter, so one is sent whenever the leader may have changed.
 *
 * <p>A command that timed out may still be committed later. The client session is therefore closed
 * before the next command is sent, so that commands are never applied out of order.
 *
 * <p>One lock guards all state except the {@link ProposalQueue}, and only the proposal thread waits
 * for it. A leader's commit does not wake that thread: the proposer sends the command, and the
 * state machine's thread completes it.
 */
public final class ProposalPipeline {
  private static final Logger log = LoggerFactory.getLogger(ProposalPipeline.class);

  /**
   * Every member caches each command's result until a keep-alive confirms its receipt. This limits
   * the number of cached results.
   */
  private static final int MAX_COMMANDS_PER_KEEP_ALIVE = 1024;

  private static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** A request is retried if no response arrives within this time. */
  private static final long ATTEMPT_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

  private static final byte[] NONE = new byte[0];
  private final ScheduledExecutorService thread;
  private final BooleanSupplier leaderKnown;
  private final RaftLogEventCounters counters;
  private final FlushMonitor flushes;
  private final long keepAliveNanos;
  private final ProposalQueue queue;
  private final DeadlineTimer timer;
  private final ReentrantLock lock = new ReentrantLock();

  private @Nullable PendingOperation current;
  private long clientSessionId;
  private long clientSessionToClose;
  private long lastCompletedSequence;
  private boolean keepAliveNeeded;
  private boolean inFlight;
  private RaftRequestType requestTypeInFlight = RaftRequestType.OPEN;
  private long attemptId;
  private long sentAtNanos;
  private long lastKeepAliveNanos;
  private long retryAtNanos;

  private final LocalRaftRequestHandlers server;
  private final MemberId member;
  private final StateMachineServiceType type;
  private final long timeoutMillis;

  private enum RaftRequestType {
    OPEN,
    KEEP_ALIVE,
    CLOSE,
    COMMAND
  }

  /**
   * @param server the Raft server in this process, which forwards requests to the leader
   * @param thread the executor that runs this pipeline; the caller must shut it down
   * @param leaderKnown returns whether a leader is known; no request is sent while it returns
   *     false. The caller must announce each change through {@link #onLeaderChanged}.
   * @param flushes extends all timeouts while disks are slow, including those that are running
   * @param queueCapacity the maximum number of queued operations
   * @param sessionTimeout the idle time after which the cluster expires the Raft client session
   */
  public ProposalPipeline(
      LocalRaftRequestHandlers server,
      MemberId member,
      StateMachineServiceType type,
      ScheduledExecutorService thread,
      BooleanSupplier leaderKnown,
      RaftLogEventCounters counters,
      FlushMonitor flushes,
      int queueCapacity,
      Duration sessionTimeout) {
    this.server = server;
    this.member = member;
    this.type = type;
    this.timeoutMillis = sessionTimeout.toMillis();
    this.thread = thread;
    this.leaderKnown = leaderKnown;
    this.counters = counters;
    this.flushes = flushes;
    this.queue = new ProposalQueue(queueCapacity);
    this.keepAliveNanos = sessionTimeout.toNanos() / 5;
    this.timer = DeadlineTimer.on(thread, () -> runLocked(this::checkTimeoutsAndSendNextRequest));
  }

  /** Opens the Raft client session as soon as a leader is known. */
  public void start() {
    execute(this::sendNextRequest);
  }

  /**
   * Queues an operation, and returns a future that completes when the operation is committed and
   * applied.
   */
  public CompletableFuture<ProposalResponse.Success> submit(PendingOperation operation) {
    switch (queue.offer(operation)) {
      case ACCEPTED -> runHereUnlessBusy(this::sendNextRequest);
      case FULL -> {
        counters.rejected.increment();
        operation.done.completeExceptionally(
            new RejectedExecutionException(
                "the proposal queue is full (" + queue.size() + " proposals are pending)"));
      }
      case CLOSED -> fail(operation, String.valueOf(queue.closeReason()));
    }
    return operation.done;
  }

  /**
   * Abandons the request in flight to the former leader, and retries as soon as a leader is known.
   */
  public void onLeaderChanged() {
    execute(
        () -> {
          keepAliveNeeded = true;
          stopWaitingForRequestInFlight();
          retryAtNanos = 0;
          sendNextRequest();
        });
  }

  /** Fails all pending operations, and rejects new ones. */
  public void close(String reason) {
    queue.closeAndDrain(reason).forEach(operation -> fail(operation, reason));
    execute(
        () -> {
          attemptId++;
          PendingOperation last = current;
          current = null;
          if (last != null) {
            fail(last, reason);
          }
        });
  }

  private void runHereUnlessBusy(Runnable task) {
    if (lock.isHeldByCurrentThread() || !lock.tryLock()) {
      execute(task);
      return;
    }
    try {
      task.run();
    } finally {
      lock.unlock();
    }
  }

  private void runLocked(Runnable task) {
    lock.lock();
    try {
      task.run();
    } finally {
      lock.unlock();
    }
  }

  private void execute(Runnable task) {
    try {
      thread.execute(() -> runLocked(task));
    } catch (RejectedExecutionException e) {
      log.debug("Dropping a task because the proposal thread has stopped.", e);
    }
  }

  private void checkTimeoutsAndSendNextRequest() {
    try {
      long now = System.nanoTime();
      SlowDiskTimers timers = flushes.timers();
      long expiredBefore = now - timers.operationAllowance().toNanos();
      queue
          .removeOverdueOperations(expiredBefore)
          .forEach(
              overdue ->
                  failWithTimeout(
                      overdue,
                      "the request timed out in the queue, because a quorum has not confirmed the"
                          + " earlier requests"));
      PendingOperation operation = current;
      if (operation != null && operation.isOverdue(expiredBefore)) {
        counters.timedOut.increment();
        failCurrentOperation(operation, "the request to the leader timed out");
      }
      if (inFlight && now - sentAtNanos > ATTEMPT_TIMEOUT_NANOS + timers.allowance().toNanos()) {
        log.debug(
            "The leader did not respond within {} ms. Retrying the request.",
            TimeUnit.NANOSECONDS.toMillis(now - sentAtNanos));
        keepAliveNeeded = true;
        stopWaitingForRequestInFlight();
      }
      sendNextRequest();
    } catch (RuntimeException e) {
      log.error("The check of pending proposals failed and will be repeated.", e);
      timer.runBy(System.nanoTime() + ATTEMPT_TIMEOUT_NANOS);
    }
  }

  private void stopWaitingForRequestInFlight() {
    if (inFlight) {
      inFlight = false;
      attemptId++;
      if (requestTypeInFlight == RaftRequestType.COMMAND && current != null) {
        current.mayBeAppended = true;
      }
    }
  }

  /** Sends the next request, if there is one and none is in flight. */
  private void sendNextRequest() {
    long now = System.nanoTime();
    try {
      sendRequestIfPossible(now);
    } finally {
      scheduleNextCheck(now);
    }
  }

  /** Arms the timer for the next timeout, retry or keep-alive. */
  private void scheduleNextCheck(long now) {
    if (queue.closeReason() != null) {
      return;
    }
    SlowDiskTimers timers = flushes.timers();
    long extension = timers.operationAllowance().toNanos();
    if (inFlight) {
      timer.runBy(sentAtNanos + ATTEMPT_TIMEOUT_NANOS + timers.allowance().toNanos());
    } else if (retryAtNanos != 0 && now - retryAtNanos < 0) {
      timer.runBy(retryAtNanos);
    } else if (now - lastKeepAliveNanos <= keepAliveNanos) {
      timer.runBy(lastKeepAliveNanos + keepAliveNanos);
    }
    if (current != null) {
      timer.runBy(current.deadlineNanos + extension);
    }
    queue.earliestDeadlineNanos().ifPresent(deadline -> timer.runBy(deadline + extension));
  }

  private void sendRequestIfPossible(long now) {
    if (inFlight || queue.closeReason() != null || now - retryAtNanos < 0 && retryAtNanos != 0) {
      return;
    }
    if (!leaderKnown.getAsBoolean()) {
      return;
    }
    if (clientSessionToClose != 0) {
      trackInFlightRequest(RaftRequestType.CLOSE, closeSession(clientSessionToClose));
    } else if (clientSessionId == 0) {
      trackInFlightRequest(RaftRequestType.OPEN, openSession());
    } else if (keepAliveNeeded || now - lastKeepAliveNanos > keepAliveNanos) {
      trackInFlightRequest(
          RaftRequestType.KEEP_ALIVE, sendKeepAlive(clientSessionId, lastCompletedSequence));
    } else {
      sendNextCommand();
    }
  }

  private void sendNextCommand() {
    if (current == null) {
      current = queue.poll();
    }
    PendingOperation operation = current;
    if (operation != null) {
      if (operation.attempts++ > 0) {
        counters.retried.increment();
      }
      trackInFlightRequest(
          RaftRequestType.COMMAND,
          sendCommand(
              clientSessionId,
              lastCompletedSequence + 1,
              operation.operationId,
              operation.payload));
    }
  }

  private void trackInFlightRequest(
      RaftRequestType requestType, CompletableFuture<ProposalResponse> response) {
    long sentAttemptId = ++attemptId;
    inFlight = true;
    requestTypeInFlight = requestType;
    sentAtNanos = System.nanoTime();
    var unused =
        response.whenComplete(
            (received, error) -> {
              ProposalResponse outcome =
                  received != null
                      ? received
                      : ProposalResponse.Retryable.withUnknownOutcome(String.valueOf(error));
              Runnable task = () -> onResponse(sentAttemptId, requestType, outcome);
              // The proposer's callbacks must not delay heartbeats on the Raft or network thread.
              if (type.stateMachineAdapter().isApplyingThread()) {
                runHereUnlessBusy(task);
              } else {
                execute(task);
              }
            });
  }

  private void onResponse(
      long sentAttemptId, RaftRequestType requestType, ProposalResponse response) {
    if (sentAttemptId != attemptId) {
      return;
    }
    inFlight = false;
    if (response instanceof ProposalResponse.Success ok) {
      onSuccess(requestType, ok);
    } else if (response instanceof ProposalResponse.Retryable retryable) {
      log.debug(
          "The Raft client request {} was deferred and will be retried: {}",
          requestType,
          retryable.reason());
      keepAliveNeeded = true;
      retryAtNanos = System.nanoTime() + RETRY_DELAY_NANOS;
      if (requestType == RaftRequestType.COMMAND && retryable.mayBeAppended() && current != null) {
        current.mayBeAppended = true;
      }
    } else if (response instanceof ProposalResponse.ClientSessionExpired expired) {
      onClientSessionExpired(requestType, expired);
    } else if (response instanceof ProposalResponse.Failure failure) {
      onFailure(requestType, failure);
    }
    sendNextRequest();
  }

  private void onSuccess(RaftRequestType requestType, ProposalResponse.Success response) {
    retryAtNanos = 0;
    switch (requestType) {
      case OPEN -> {
        clientSessionId = response.index();
        lastCompletedSequence = 0;
        keepAliveNeeded = false;
        lastKeepAliveNanos = System.nanoTime();
        counters.clientSessionsOpened.increment();
        log.debug("Opened Raft client session {}.", clientSessionId);
      }
      case CLOSE -> clientSessionToClose = 0;
      case KEEP_ALIVE -> {
        keepAliveNeeded = false;
        lastKeepAliveNanos = System.nanoTime();
      }
      case COMMAND -> {
        lastCompletedSequence++;
        keepAliveNeeded |= lastCompletedSequence % MAX_COMMANDS_PER_KEEP_ALIVE == 0;
        PendingOperation operation = current;
        current = null;
        if (operation != null) {
          operation.done.complete(response);
        }
      }
    }
  }

  private void onClientSessionExpired(
      RaftRequestType requestType, ProposalResponse.ClientSessionExpired expired) {
    log.debug(
        "The Raft client request {} failed because its client session was closed: {}",
        requestType,
        expired.reason());
    if (requestType == RaftRequestType.CLOSE) {
      clientSessionToClose = 0;
      return;
    }
    clientSessionId = 0;
    PendingOperation operation = current;
    if (operation != null && operation.mayBeAppended) {
      // Fail the command instead of retrying it. An earlier attempt may have been applied before
      // the client session expired, so a retry in a new session could apply the command twice.
      current = null;
      fail(operation, "the Raft client session was closed (" + expired.reason() + ")");
    }
  }

  private void onFailure(RaftRequestType requestType, ProposalResponse.Failure failure) {
    log.warn("The Raft client request {} failed: {}", requestType, failure.reason());
    retryAtNanos = System.nanoTime() + RETRY_DELAY_NANOS;
    if (requestType == RaftRequestType.COMMAND && current != null) {
      failCurrentOperation(current, failure.reason());
    } else if (clientSessionId != 0) {
      clientSessionToClose = clientSessionId;
      clientSessionId = 0;
    }
  }

  /**
   * Fails the current operation. If the operation was already sent, this method also schedules the
   * Raft client session to be closed. With the session open, the cluster could still apply the
   * failed operation after newer ones.
   */
  private void failCurrentOperation(PendingOperation operation, String reason) {
    current = null;
    if (operation.attempts > 0 && clientSessionId != 0) {
      clientSessionToClose = clientSessionId;
      clientSessionId = 0;
      inFlight = false;
      attemptId++;
    }
    fail(operation, reason);
  }

  private void failWithTimeout(PendingOperation operation, String reason) {
    counters.timedOut.increment();
    fail(operation, reason);
  }

  private static void fail(PendingOperation operation, String reason) {
    operation.done.completeExceptionally(
        new LogUnavailableException(
            operation.mayBeAppended || operation.attempts > 0
                ? reason + "; the log entry may still be committed later"
                : reason + "; the log entry was not sent"));
  }

  // ---- The four Raft client requests ----

  /**
   * Opens a Raft client session. The response's {@link ProposalResponse.Success#index} is the
   * session ID.
   */
  private CompletableFuture<ProposalResponse> openSession() {
    OpenSessionRequest request =
        OpenSessionRequest.builder()
            .withMemberId(member)
            .withServiceName(StateMachineServiceType.NAME)
            .withServiceType(type)
            .withServiceConfig(StateMachineServiceType.CONFIG)
            .withReadConsistency(ReadConsistency.LINEARIZABLE)
            .withMinTimeout(timeoutMillis)
            .withMaxTimeout(timeoutMillis)
            .build();
    return toProposalResponse(
        server.open.apply(request), done -> new ProposalResponse.Success(done.session(), NONE));
  }

  /**
   * Keeps a Raft client session alive. The request carries the sequence number of the last
   * completed command. From that number, the leader learns which command to expect next, and which
   * cached command results it can discard.
   *
   * @param lastCompletedSequenceNumber the sequence number of the last completed command
   */
  private CompletableFuture<ProposalResponse> sendKeepAlive(
      long session, long lastCompletedSequenceNumber) {
    KeepAliveRequest request =
        KeepAliveRequest.builder()
            .withSessionIds(new long[] {session})
            .withCommandSequences(new long[] {lastCompletedSequenceNumber})
            .withEventIndexes(new long[] {session})
            .build();
    return toProposalResponse(
        server.keepAlive.apply(request),
        keepAliveResponse ->
            Arrays.stream(keepAliveResponse.sessionIds()).anyMatch(id -> id == session)
                ? new ProposalResponse.Success(session, NONE)
                : new ProposalResponse.ClientSessionExpired(
                    "Raft client session " + session + " has expired"));
  }

  /** Closes a Raft client session. None of its commands is applied afterwards. */
  private CompletableFuture<ProposalResponse> closeSession(long session) {
    CloseSessionRequest request =
        CloseSessionRequest.builder().withSession(session).withDelete(false).build();
    return toProposalResponse(
        server.close.apply(request), closed -> new ProposalResponse.Success(session, NONE));
  }

  private CompletableFuture<ProposalResponse> sendCommand(
      long session, long sequence, OperationId operationId, byte[] bytes) {
    CommandRequest request =
        CommandRequest.builder()
            .withSession(session)
            .withSequence(sequence)
            .withOperation(PrimitiveOperation.operation(operationId, bytes))
            .build();
    return toProposalResponse(
        server.command.apply(request),
        done -> {
          byte[] result = done.result();
          return new ProposalResponse.Success(done.index(), result == null ? NONE : result);
        });
  }

  private static <R extends RaftResponse> CompletableFuture<ProposalResponse> toProposalResponse(
      CompletableFuture<R> response, Function<R, ProposalResponse> onOk) {
    return response.handle(
        (raftResponse, error) -> {
          if (error != null) {
            return ProposalResponse.Retryable.withUnknownOutcome(String.valueOf(error));
          }
          return raftResponse.status() == RaftResponse.Status.OK
              ? onOk.apply(raftResponse)
              : classifyError(raftResponse.error());
        });
  }

  private static ProposalResponse classifyError(RaftError error) {
    if (error == null) {
      return ProposalResponse.Retryable.withUnknownOutcome(
          "the Raft server refused the request without a reason");
    }
    return switch (error.type()) {
      case ILLEGAL_MEMBER_STATE ->
          ProposalResponse.Retryable.rejectedBeforeAppend(error.toString());
      case UNKNOWN_CLIENT, UNKNOWN_SESSION, UNKNOWN_SERVICE, CLOSED_SESSION ->
          new ProposalResponse.ClientSessionExpired(error.toString());
      case PROTOCOL_ERROR, APPLICATION_ERROR -> new ProposalResponse.Failure(error.toString());
      // Treat all remaining errors as having an unknown outcome. They include NO_LEADER, which
      // Atomix also reports when the leader received the request but did not respond.
      default -> ProposalResponse.Retryable.withUnknownOutcome(error.toString());
    };
  }
}
