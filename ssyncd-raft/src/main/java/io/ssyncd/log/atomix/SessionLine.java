package io.ssyncd.log.atomix;

import io.ssyncd.log.LogUnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queues this member's proposals and submits them through one Raft client session, with at most one
 * request in flight.
 *
 * <p>The cluster applies each command sequence number once, so a command can always be retried
 * (Ongaro's dissertation, section 6.3). Atomix's sequence counter on the leader is neither
 * replicated nor synchronised. It can lag with concurrent requests or after a leader change, which
 * blocks the next command forever. Requests are therefore sent one at a time, and a keep-alive
 * resets the counter whenever the leader may have changed.
 *
 * <p>A command that timed out may still be in a log. Its client session is closed before the next
 * command is sent, so it is applied either before later commands or never.
 *
 * <p>All state except the {@link WaitingRoom} is confined to the proposal thread.
 */
final class SessionLine {
  private static final Logger log = LoggerFactory.getLogger(SessionLine.class);

  private static final Duration TICK = Duration.ofMillis(25);
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** A request is retried if no response arrives within this time. */
  private static final long ATTEMPT_NANOS = TimeUnit.MILLISECONDS.toNanos(1500);

  private final LineRequests requests;
  private final ScheduledExecutorService thread;
  private final BooleanSupplier leaderKnown;
  private final LogCounters counters;
  private final long keepAliveNanos;
  private final WaitingRoom waiting;

  private @Nullable Operation current;
  private long session;
  private long doomed;
  private long done;
  private boolean unsure;
  private boolean inFlight;
  private Step flying = Step.OPEN;
  private long token;
  private long sentAt;
  private long keptAt;
  private long notBefore;

  /** The type of a Raft client request. */
  private enum Step {
    OPEN,
    KEEP_ALIVE,
    CLOSE,
    COMMAND
  }

  /**
   * @param requests sends the Raft client requests
   * @param thread the proposal thread, which the caller shuts down
   * @param leaderKnown whether a leader is known; no request is sent otherwise
   * @param maxWaiting the capacity of the queue
   * @param sessionTimeout the idle time after which the cluster expires the client session
   */
  SessionLine(
      LineRequests requests,
      ScheduledExecutorService thread,
      BooleanSupplier leaderKnown,
      LogCounters counters,
      int maxWaiting,
      Duration sessionTimeout) {
    this.requests = requests;
    this.thread = thread;
    this.leaderKnown = leaderKnown;
    this.counters = counters;
    this.waiting = new WaitingRoom(maxWaiting);
    this.keepAliveNanos = sessionTimeout.toNanos() / 5;
  }

  /** Starts the periodic task that handles timeouts, retries and keep-alives. */
  void begin() {
    var unused =
        thread.scheduleWithFixedDelay(
            this::tick, TICK.toMillis(), TICK.toMillis(), TimeUnit.MILLISECONDS);
  }

  /**
   * Queues an operation, and returns a future that completes when the operation is committed and
   * applied.
   */
  CompletableFuture<Answer.Done> submit(Operation operation) {
    switch (waiting.enter(operation)) {
      case SEATED -> execute(this::pump);
      case FULL -> {
        counters.rejected.increment();
        operation.done.completeExceptionally(
            new RejectedExecutionException(
                "the proposal queue is full (" + waiting.size() + " proposals are pending)"));
      }
      case CLOSED -> fail(operation, String.valueOf(waiting.closed()));
    }
    return operation.done;
  }

  /**
   * Abandons the request in flight to the former leader, and retries as soon as a leader is known.
   */
  void leaderChanged() {
    execute(
        () -> {
          unsure = true;
          abandonFlight();
          notBefore = 0;
          pump();
        });
  }

  /** Fails all pending operations, and rejects new ones. */
  void close(String why) {
    waiting.close(why).forEach(operation -> fail(operation, why));
    execute(
        () -> {
          token++;
          Operation last = current;
          current = null;
          if (last != null) {
            fail(last, why);
          }
        });
  }

  private void execute(Runnable task) {
    try {
      thread.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("Dropping a task because the proposal thread has stopped.", e);
    }
  }

  private void tick() {
    try {
      long now = System.nanoTime();
      waiting
          .overdue(now)
          .forEach(
              late ->
                  timeOut(
                      late,
                      "the request timed out in the queue, because a quorum has not confirmed the"
                          + " earlier requests"));
      Operation operation = current;
      if (operation != null && operation.overdue(now)) {
        counters.timedOut.increment();
        giveUp(operation, "the request to the leader timed out");
      }
      if (inFlight && now - sentAt > ATTEMPT_NANOS) {
        log.debug(
            "The leader did not respond within {} ms. Retrying the request.",
            TimeUnit.NANOSECONDS.toMillis(now - sentAt));
        unsure = true;
        abandonFlight();
      }
      pump();
    } catch (RuntimeException e) {
      // An uncaught exception would cancel the periodic task permanently.
      log.error("The periodic check of pending proposals failed.", e);
    }
  }

  private void abandonFlight() {
    if (inFlight) {
      inFlight = false;
      token++;
      if (flying == Step.COMMAND && current != null) {
        current.perhapsTaken = true;
      }
    }
  }

  /** Sends the next request, if there is one and none is in flight. */
  private void pump() {
    long now = System.nanoTime();
    if (inFlight || waiting.closed() != null || now - notBefore < 0 && notBefore != 0) {
      return;
    }
    if (!leaderKnown.getAsBoolean()) {
      return;
    }
    if (doomed != 0) {
      send(Step.CLOSE, requests.close(doomed));
    } else if (session == 0) {
      send(Step.OPEN, requests.open());
    } else if (unsure || now - keptAt > keepAliveNanos) {
      send(Step.KEEP_ALIVE, requests.keepAlive(session, done));
    } else {
      sendNext();
    }
  }

  private void sendNext() {
    if (current == null) {
      current = waiting.next();
    }
    Operation operation = current;
    if (operation != null) {
      if (operation.attempts++ > 0) {
        counters.retried.increment();
      }
      send(Step.COMMAND, requests.command(session, done + 1, operation.what, operation.bytes));
    }
  }

  private void send(Step step, CompletableFuture<Answer> answer) {
    long mine = ++token;
    inFlight = true;
    flying = step;
    sentAt = System.nanoTime();
    var unused =
        answer.whenComplete(
            (said, error) -> {
              Answer what =
                  said != null ? said : Answer.Later.outcomeUnknown(String.valueOf(error));
              execute(() -> onAnswer(mine, step, what));
            });
  }

  private void onAnswer(long mine, Step step, Answer answer) {
    if (mine != token) {
      return;
    }
    inFlight = false;
    if (answer instanceof Answer.Done ok) {
      onDone(step, ok);
    } else if (answer instanceof Answer.Later later) {
      log.debug(
          "The Raft client request {} was deferred and will be retried: {}", step, later.why());
      unsure = true;
      notBefore = System.nanoTime() + RETRY_NANOS;
      if (step == Step.COMMAND && later.perhapsTaken() && current != null) {
        current.perhapsTaken = true;
      }
    } else if (answer instanceof Answer.Gone gone) {
      onGone(step, gone);
    } else if (answer instanceof Answer.Broken broken) {
      onBroken(step, broken);
    }
    pump();
  }

  private void onDone(Step step, Answer.Done ok) {
    notBefore = 0;
    switch (step) {
      case OPEN -> {
        session = ok.index();
        done = 0;
        unsure = false;
        keptAt = System.nanoTime();
        counters.sessions.increment();
        log.debug("Opened Raft client session {}.", session);
      }
      case CLOSE -> doomed = 0;
      case KEEP_ALIVE -> {
        unsure = false;
        keptAt = System.nanoTime();
      }
      case COMMAND -> {
        done++;
        Operation operation = current;
        current = null;
        if (operation != null) {
          operation.done.complete(ok);
        }
      }
    }
  }

  private void onGone(Step step, Answer.Gone gone) {
    log.debug(
        "The Raft client request {} failed because its client session was closed: {}",
        step,
        gone.why());
    if (step == Step.CLOSE) {
      doomed = 0;
      return;
    }
    session = 0;
    Operation operation = current;
    if (operation != null && operation.perhapsTaken) {
      // An earlier attempt may have been applied before the client session expired. A retry in a
      // new session could apply the command twice.
      current = null;
      fail(operation, "the Raft client session was closed (" + gone.why() + ")");
    }
  }

  private void onBroken(Step step, Answer.Broken broken) {
    log.warn("The Raft client request {} failed: {}", step, broken.why());
    notBefore = System.nanoTime() + RETRY_NANOS;
    if (step == Step.COMMAND && current != null) {
      giveUp(current, broken.why());
    } else if (session != 0) {
      doomed = session;
      session = 0;
    }
  }

  /**
   * Fails the current operation. If the operation was already sent, its client session is closed
   * too, so that it cannot be applied after later operations.
   */
  private void giveUp(Operation operation, String why) {
    current = null;
    if (operation.attempts > 0 && session != 0) {
      doomed = session;
      session = 0;
      inFlight = false;
      token++;
    }
    fail(operation, why);
  }

  private void timeOut(Operation operation, String why) {
    counters.timedOut.increment();
    fail(operation, why);
  }

  private static void fail(Operation operation, String why) {
    operation.done.completeExceptionally(
        new LogUnavailableException(
            operation.perhapsTaken || operation.attempts > 0
                ? why + "; the log entry may still be committed later"
                : why + "; the log entry was not sent"));
  }
}
