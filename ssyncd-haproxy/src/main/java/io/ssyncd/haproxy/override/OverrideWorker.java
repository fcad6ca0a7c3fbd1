package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when the {@link OverrideWriter} visits HAProxy. Its thread sleeps while no overrides
 * exist. A command and the hold visit HAProxy on their own threads, so that they need no wake-up.
 * Thread-safe.
 */
final class OverrideWorker {
  /** The interval of retries, and of the search for a new process that has no peer connection. */
  private static final Duration TICK = Duration.ofSeconds(2);

  /** The interval while the replica is incomplete, or while HAProxy is not reachable. */
  private static final Duration RETRY = Duration.ofMillis(250);

  /** The interval while another balancer waits for an entry that this one has not applied. */
  private static final Duration LOG_POLL = Duration.ofMillis(1);

  /** Lets the hold of a new process end before the first comparison takes the lock. */
  private static final Duration PAUSE_FOR_HOLD = Duration.ofMillis(500);

  /** A reload is no fault unless it lasts this long. */
  private static final Duration GRACE = Duration.ofSeconds(3);

  private static final Duration RECONNECT_DELAY = Duration.ofMillis(20);
  private static final Logger log = LoggerFactory.getLogger(OverrideWorker.class);

  /**
   * @param complete whether HAProxy has received all overrides
   * @param failed the scopes with overrides that HAProxy has not accepted
   */
  record Status(boolean connected, boolean complete, Set<Scope> failed, Findings findings) {}

  final ApplyRequests requests;
  final ProposalSender sender;
  final OutdatedKeys outdated = new OutdatedKeys();

  private final MemberRuntime runtime;
  private final ProposalChannel channel;
  private final OverrideWriter writer;
  private final ReleasedStateFile releasedState;

  /** Guards the writer and the following two fields. */
  private final Lock lock;

  private final GracePeriod failing = new GracePeriod(GRACE);
  private boolean loaded;

  /** Guarded by this object's monitor. */
  private boolean woken;

  private volatile Status status = new Status(true, false, Set.of(), new Findings());
  private volatile boolean closed;

  OverrideWorker(
      MemberRuntime runtime,
      OverrideConfig config,
      ProposalChannel channel,
      Supplier<Subjects> newSubjects) {
    this.runtime = runtime;
    this.channel = channel;
    this.lock = runtime.newLock();
    this.requests = new ApplyRequests(runtime, config.kind());
    this.sender = new ProposalSender(runtime, channel);
    this.writer = new OverrideWriter(runtime, config, channel, sender, outdated, newSubjects);
    this.releasedState = new ReleasedStateFile(config.directory(), config.kind());
  }

  Status status() {
    return status;
  }

  /** Never blocks. */
  synchronized void wakeUp() {
    woken = true;
    runtime.wakeAll(this);
  }

  void close() {
    closed = true;
    wakeUp();
  }

  /** Runs until {@link #close}. */
  void run() {
    try {
      long tickNanos = runtime.nanoTime();
      while (!closed) {
        boolean inUse;
        acquire();
        try {
          tickNanos = step(tickNanos);
          inUse = writer.isInUse() || !sender.isIdle() || !channel.isCaughtUp();
        } finally {
          lock.unlock();
        }
        sleep(
            !requests.isEmpty()
                ? LOG_POLL
                : inUse ? Duration.ofNanos(Math.max(1, tickNanos - runtime.nanoTime())) : null);
      }
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized void sleep(@Nullable Duration timeout) throws InterruptedException {
    if (!woken && timeout == null) {
      runtime.waitOn(this);
    } else if (!woken && timeout != null) {
      runtime.waitOn(this, timeout);
    }
    woken = false;
  }

  private void acquire() throws InterruptedException {
    lock.lockInterruptibly();
    loadOnce();
  }

  private void loadOnce() {
    if (!loaded) {
      loaded = true;
      writer.ledger.load();
      releasedState.readPendingChanges().forEach(sender::add);
    }
  }

  /** Returns the time of the next tick. */
  private long step(long tickNanos) throws InterruptedException {
    boolean tick = tickNanos - runtime.nanoTime() <= 0;
    if (!channel.isCaughtUp()) {
      requests.take(each -> true).forEach(each -> each.respond(ApplyRequests.BEHIND));
    }
    long applied = channel.state().appliedIndex();
    List<ApplyRequests.Request> ready =
        requests.take(each -> each.index() <= applied && !writer.isFrozen(each.scope()));
    ready.forEach(each -> each.keys().forEach(outdated::add));
    ready.stream()
        .filter(each -> each.keys().isEmpty())
        .forEach(each -> outdated.add(each.scope()));
    if (tick) {
      writer.retryFailures();
    }
    Duration next = TICK;
    boolean due = tick || writer.hasOutdatedKeys() || status.complete() != writer.isComplete();
    if (!ready.isEmpty() || (due && writer.isInUse())) {
      next = visit(ready, tick);
    } else if (!writer.isInUse()) {
      publish(null);
    }
    if (tick) {
      writer.ledger.sync();
      if (sender.isIdle()) {
        releasedState.delete();
      }
    }
    sender.sendReports();
    long nextNanos = runtime.nanoTime() + next.toNanos();
    return tick || nextNanos - tickNanos < 0 ? nextNanos : tickNanos;
  }

  /** Returns the longest time until the next tick. */
  private Duration visit(List<ApplyRequests.Request> ready, boolean tick)
      throws InterruptedException {
    String problem;
    try {
      Duration next =
          writer.visit(
              pass -> {
                writer.ledger.save();
                ready.forEach(each -> each.respond(findObjection(pass, each)));
                requests.onAccepted(Map.copyOf(pass.accepted));
                return !tick ? TICK : pass.isFirst ? PAUSE_FOR_HOLD : writer.compare(pass, TICK);
              });
      // No tick follows the end of the last override.
      if (tick || !status.complete() || !status.connected() || !writer.isInUse()) {
        publish(null);
      }
      // The tick updates the warnings, so that a series of commands does not pay for that.
      return tick && channel.isCaughtUp() ? next : RETRY;
    } catch (IOException e) {
      problem = String.valueOf(e.getMessage());
    } catch (RuntimeException e) {
      problem = "internal error; see the daemon's log";
      if (status.connected()) {
        log.error("Overrides could not be written because of an internal error.", e);
      }
    }
    for (ApplyRequests.Request request : ready) {
      request.respond("its HAProxy is not usable (" + problem + ")");
    }
    publish(problem);
    return status.connected() ? RETRY : TICK;
  }

  private static String findObjection(Pass pass, ApplyRequests.Request request) {
    return (request.keys().isEmpty()
            ? pass.ledger.failures().getOrDefault(request.scope(), Map.of()).values().stream()
            : request.keys().stream().flatMap(key -> Stream.ofNullable(pass.objection(key))))
        .findFirst()
        .orElse("");
  }

  private void publish(@Nullable String socketProblem) {
    boolean failed = failing.update(socketProblem != null, runtime.nanoTime());
    Findings found = failed ? new Findings() : writer.findings.describe();
    if (failed) {
      found.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED,
          "ssyncd cannot use HAProxy's admin socket (%s), so new overrides do not apply here."
              .formatted(socketProblem),
          Readiness.notReady("HAProxy's admin socket is not usable"));
    }
    status =
        new Status(
            !failed,
            writer.isComplete() || !writer.isInUse(),
            Set.copyOf(writer.ledger.failures().keySet()),
            found);
  }

  /**
   * Writes what is outdated now.
   *
   * @param started the process that must have the overrides, or null for any
   * @return false if that fails or takes too long
   */
  boolean sync(@Nullable Instant started, Duration timeout) throws InterruptedException {
    if (!lock.tryLock(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
      return false;
    }
    try {
      loadOnce();
      if (!writer.isInUse() && !writer.ledger.hasFile()) {
        return channel.isCaughtUp() || (channel.loadLastKnownState() && !writer.isInUse());
      }
      // A server can have failed because its certificate was not there yet.
      writer.retryFailures();
      return writer.visit(
          pass -> writer.hasWritten(started == null ? pass.process.started() : started));
    } catch (IOException e) {
      log.debug("The next attempt writes the overrides: {}", e.toString());
      return false;
    } finally {
      lock.unlock();
      wakeUp();
    }
  }

  /** Erases the keys of deleted overrides from the {@link StartFile}. */
  void compact() throws InterruptedException {
    acquire();
    try {
      writer.ledger.requestCompaction();
      writer.ledger.save();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Runs a command in HAProxy. If the change has records, {@link #thaw} must follow.
   *
   * @param timeout limits the attempts to reach a process
   * @param onRetry called before each further attempt
   */
  Change run(CliCall call, Duration timeout, Runnable onRetry)
      throws IOException, InterruptedException, RefusedCommandException {
    long deadline = runtime.nanoTime() + timeout.toNanos();
    while (true) {
      AtomicBoolean reached = new AtomicBoolean();
      acquire();
      try {
        return writer.visit(
            pass -> {
              reached.set(true);
              return writer.run(pass, call);
            });
      } catch (IOException e) {
        if (reached.get() || deadline - runtime.nanoTime() <= 0) {
          throw e;
        }
      } finally {
        lock.unlock();
      }
      onRetry.run();
      runtime.sleep(RECONNECT_DELAY);
    }
  }

  /** Call {@link #wakeUp} afterwards. */
  void thaw(Change change) {
    lock.lock();
    try {
      writer.thaw(change);
    } finally {
      lock.unlock();
    }
  }
}
