package io.ssyncd.embed;

import io.ssyncd.embed.internal.Command;
import io.ssyncd.embed.internal.CompletionQueue;
import io.ssyncd.embed.internal.History;
import io.ssyncd.embed.internal.LeaseCommand;
import io.ssyncd.embed.internal.LeaseTable;
import io.ssyncd.embed.internal.LeaseTimers;
import io.ssyncd.embed.internal.MapCommand;
import io.ssyncd.embed.internal.RequestPipeline;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Acquires, renews and releases one member's leases, and proposes the expiry of any holder's leases
 * while this member leads. {@link LeaseTimers} explains the timing. Thread-safe.
 *
 * <p>Every batch of this member renews all its grants. Each grant that the application does not
 * hold, because it was lost or never confirmed, must therefore be released explicitly. The release
 * is retried until it is applied.
 *
 * <p>This object's lock comes before the pipeline's. No user's code runs while it is held.
 */
final class LeaseClient {
  private static final Logger log = LoggerFactory.getLogger(LeaseClient.class);

  /** Up to this many leases that end together cannot delay each other's continuations. */
  private static final int MAX_SIGNAL_THREADS = 64;

  private record PlannedRelease(LeaseCommand.Release command, long dueNanos) {}

  private record Surrender(HeldLease lease, long deadlineNanos) {}

  final MemberRuntime runtime;
  private final MapClient client;
  private final Duration surrenderTimeout;
  private final RequestPipeline pipeline;
  private final CompletionQueue signals;
  private final LeaseTimers timers = new LeaseTimers();

  /** All share one renewal time, so the first one is always the next to become overdue. */
  private final NavigableSet<HeldLease> renewed =
      new TreeSet<>(
          Comparator.<HeldLease>comparingLong(lease -> lease.grant.ttlMs())
              .thenComparingLong(HeldLease::token));

  private final Queue<HeldLease> seenOverdue = new ConcurrentLinkedQueue<>();
  private final Queue<PlannedRelease> plannedReleases =
      new PriorityQueue<>((a, b) -> Long.signum(a.dueNanos() - b.dueNanos()));
  private final Queue<Surrender> surrenders = new ArrayDeque<>();
  private final Set<Long> expiringHolders = new HashSet<>();

  /** When this member sent a batch that renewed every lease in {@link #renewed}. */
  private volatile long renewedAtNanos;

  private @Nullable LeaseTable checkedTable;
  private long checkedRevocations;
  private long lastRequest;
  private int pendingAcquisitions;
  private long renewalQueuedNanos;
  private boolean renewalPending;
  private boolean closing;

  /**
   * @param surrenderTimeout how long a surrendered lease is renewed for a job that has not returned
   */
  LeaseClient(MemberRuntime runtime, MapClient client, Duration surrenderTimeout) {
    this.runtime = runtime;
    this.renewedAtNanos = runtime.nanoTime();
    this.client = client;
    this.surrenderTimeout = surrenderTimeout;
    this.pipeline = client.pipeline;
    this.signals = new CompletionQueue(runtime, client.callbackThreads);
  }

  /** Returns the local replica of the leases. Installing a snapshot replaces it. */
  LeaseTable table() {
    return client.service.state().leases();
  }

  long nanosSinceRenewal() {
    return runtime.nanoTime() - renewedAtNanos;
  }

  boolean isOutvoted() {
    return client.isOutvoted();
  }

  void reportOverdue(HeldLease lease) {
    seenOverdue.add(lease);
  }

  CompletableFuture<Optional<Lease>> acquire(Bytes name, long ttlMs) {
    LeaseCommand.Acquire command;
    synchronized (this) {
      if (closing) {
        return CompletableFuture.<Optional<Lease>>failedFuture(notGranted("the member is closed"))
            .copy();
      }
      pendingAcquisitions++;
      command = new LeaseCommand.Acquire(name, ++lastRequest, ttlMs, ClusterMember.MAX_LEASES);
    }
    History history = client.history();
    CompletableFuture<Optional<Lease>> result = new CompletableFuture<>();
    var unused =
        client
            .write(command)
            .handle((granted, error) -> finishAcquisition(command, history, granted, error))
            .whenComplete(
                (lease, error) -> {
                  if (error != null) {
                    result.completeExceptionally(error);
                  } else if (!result.complete(lease)) {
                    // The caller has cancelled the future, and would never close the lease.
                    lease.ifPresent(Lease::close);
                  }
                });
    return result;
  }

  private synchronized Optional<Lease> finishAcquisition(
      LeaseCommand.Acquire command,
      History history,
      @Nullable Boolean granted,
      @Nullable Throwable error) {
    pendingAcquisitions--;
    runtime.wakeAll(this);
    LeaseCommand.Release release = new LeaseCommand.Release(command.name(), command.request());
    if (error != null) {
      if (error instanceof OutcomeUnknownException) {
        var unused = send(release);
      }
      throw new CompletionException(error);
    }
    if (!Boolean.TRUE.equals(granted)) {
      return Optional.empty();
    }
    refresh();
    if (client.isOutvoted()) {
      var unused = send(release);
      throw notGranted(RequestPipeline.OUTVOTED);
    }
    // A retried batch still names the earlier history, so its token may repeat a lost one.
    if (history.isKnown() && !history.equals(client.history())) {
      var unused = send(release);
      throw notGranted("the cluster may have lost log entries meanwhile");
    }
    LeaseTable.Grant grant = table().get(command.name());
    if (grant != null
        && grant.holder() == pipeline.writer()
        && grant.request() == command.request()) {
      HeldLease lease = new HeldLease(this, grant);
      if (!closing && !lease.isOverdue()) {
        renewed.add(lease);
        return Optional.of(lease);
      }
      var unused = send(release);
    }
    throw notGranted(
        closing
            ? "the member is closed"
            : "its confirmation took about as long as its time to live");
  }

  static NotAppliedException notGranted(String reason) {
    return new NotAppliedException("The lease was not acquired, because " + reason + ".");
  }

  /** Stops renewing a lease. The future completes after the first attempt to release it. */
  synchronized CompletableFuture<Void> release(HeldLease lease) {
    if (lease.release == null) {
      lease.release = send(releaseOf(lease));
      renewed.remove(lease);
      runtime.wakeAll(this);
    }
    return lease.release;
  }

  private static LeaseCommand.Release releaseOf(HeldLease lease) {
    return new LeaseCommand.Release(lease.name(), lease.grant.request());
  }

  private CompletableFuture<Void> send(LeaseCommand.Release command) {
    return submit(
        command,
        applied -> {
          if (!applied && pipeline.closeReason().isEmpty()) {
            plannedReleases.add(new PlannedRelease(command, runtime.nanoTime()));
          }
        });
  }

  /** Calls {@code onFinished} under this object's lock, with whether the command was applied. */
  private CompletableFuture<Void> submit(Command command, Consumer<Boolean> onFinished) {
    CompletableFuture<Void> finished = new CompletableFuture<>();
    pipeline.submit(
        command,
        /* limited= */ false,
        new RequestPipeline.Callback() {
          @Override
          public void onResult(MapCommand.Result result, @Nullable Bytes value) {
            finish(/* applied= */ true);
          }

          @Override
          public void onFailure(boolean sent, String reason) {
            log.debug("A renewal, release or expiry of leases failed, because {}.", reason);
            finish(/* applied= */ false);
          }

          private void finish(boolean applied) {
            synchronized (LeaseClient.this) {
              onFinished.accept(applied);
            }
            finished.complete(null);
          }
        });
    return finished;
  }

  /** Runs on the member's timer, and sends at most one renewal for all leases. */
  void tick(boolean leads) {
    checkLeases(leads);
    signals.tick();
  }

  private synchronized void checkLeases(boolean leads) {
    String refusal = pipeline.refusal();
    if (refusal != null) {
      lose(List.copyOf(renewed), refusal);
      runtime.wakeAll(this);
      return;
    }
    refresh();
    // The callback of a confirmed renewal can wait behind blocked continuations of the same batch.
    boolean awaitsRenewal = renewalPending && renewedAtNanos - renewalQueuedNanos < 0;
    if (!awaitsRenewal
        && !renewed.isEmpty()
        && nanosSinceRenewal() >= LeaseTimers.renewalNanos(renewed.first().grant.ttlMs())) {
      renewalPending = true;
      renewalQueuedNanos = runtime.nanoTime();
      var unused = submit(MapCommand.BARRIER, applied -> renewalPending = false);
    }
    long now = runtime.nanoTime();
    while (!surrenders.isEmpty() && now - surrenders.element().deadlineNanos() >= 0) {
      abandon(surrenders.remove().lease());
    }
    while (!plannedReleases.isEmpty() && now - plannedReleases.element().dueNanos() >= 0) {
      var unused = send(plannedReleases.remove().command());
    }
    List<LeaseTable.Holder> holders = table().holders();
    for (LeaseCommand.Expire expiry : timers.findOverdue(holders, runtime.nanoTime())) {
      if (leads && expiringHolders.add(expiry.holder())) {
        var unused = submit(expiry, applied -> expiringHolders.remove(expiry.holder()));
      }
    }
  }

  /** Takes note of the last confirmed batch, and ends the leases that it did not renew in time. */
  private void refresh() {
    // Read this before the table. A lease that is still in the table was then renewed by the batch.
    long confirmedAtNanos = pipeline.lastConfirmedSendNanos();
    LeaseTable table = table();
    long revocations = table.revocations();
    if (!table.equals(checkedTable) || revocations != checkedRevocations) {
      checkedTable = table;
      checkedRevocations = revocations;
      // The deadline alone is not enough, because the clock stops while a host is suspended.
      lose(
          renewed.stream().filter(lease -> !lease.grant.equals(table.get(lease.name()))).toList(),
          "the cluster has recorded an expiry");
    }
    renewedAtNanos = confirmedAtNanos;

    List<HeldLease> overdue = new ArrayList<>();
    for (HeldLease lease = seenOverdue.poll(); lease != null; lease = seenOverdue.poll()) {
      if (renewed.remove(lease)) {
        overdue.add(lease);
      }
    }
    while (!renewed.isEmpty() && renewed.first().isOverdue()) {
      overdue.add(renewed.pollFirst());
    }
    lose(overdue, "no renewal was confirmed in time");
  }

  /** Ends leases. Unless the application closes them, they are released after the usual margin. */
  private void lose(List<HeldLease> leases, String reason) {
    if (leases.isEmpty()) {
      return;
    }
    leases.forEach(HeldLease::takeAway);
    interruptJobs(leases);
    dispatch(leases, HeldLease::signal);
    for (HeldLease lease : leases) {
      renewed.remove(lease);
      long dueNanos = runtime.nanoTime() + LeaseTimers.marginNanos(lease.grant.ttlMs());
      plannedReleases.add(new PlannedRelease(releaseOf(lease), dueNanos));
    }
    runtime.wakeAll(this);
    log.warn(
        "This member has lost lease {}{}, because {}.",
        leases.get(0).name().text(),
        leases.size() == 1 ? "" : " and " + (leases.size() - 1) + " more",
        reason);
  }

  /** Runs an action that may block for each lease, on other threads. */
  private void dispatch(List<HeldLease> leases, Consumer<HeldLease> action) {
    int leasesPerThread = (leases.size() + MAX_SIGNAL_THREADS - 1) / MAX_SIGNAL_THREADS;
    int count = 0;
    for (HeldLease lease : leases) {
      signals.add(() -> action.accept(lease));
      if (++count % leasesPerThread == 0) {
        signals.dispatch();
      }
    }
    signals.dispatch();
  }

  private void interruptJobs(List<HeldLease> leases) {
    dispatch(leases.stream().filter(HeldLease::hasJob).toList(), HeldLease::interruptJob);
  }

  /** Ends a lease and interrupts its job, but renews the lease until the job has returned. */
  synchronized void surrender(HeldLease lease) {
    beginSurrender(List.of(lease));
    interruptJobs(List.of(lease));
  }

  /** A lease without a job is released after the continuations of {@link Lease#lost} have run. */
  private void beginSurrender(List<HeldLease> leases) {
    long deadlineNanos = runtime.nanoTime() + surrenderTimeout.toNanos();
    for (HeldLease lease : leases) {
      lease.takeAway();
      surrenders.add(new Surrender(lease, deadlineNanos));
    }
    dispatch(
        leases,
        lease -> {
          lease.signal();
          if (!lease.hasJob()) {
            var unused = release(lease);
          }
        });
  }

  /** Lets a surrendered lease end after its time to live, unless it has been released. */
  private void abandon(HeldLease lease) {
    if (renewed.remove(lease)) {
      long dueNanos = runtime.nanoTime() + TimeUnit.MILLISECONDS.toNanos(lease.grant.ttlMs());
      plannedReleases.add(new PlannedRelease(releaseOf(lease), dueNanos));
      runtime.wakeAll(this);
      log.warn(
          "The job of lease {}, or a continuation of lost(), did not return within {} ms after it"
              + " was told to stop. The lease now expires, so a successor can run beside that"
              + " code.",
          lease.name().text(),
          surrenderTimeout.toMillis());
    }
  }

  /**
   * Surrenders all leases, and waits until each is released or abandoned. If the thread is
   * interrupted, the remaining leases are left to expire.
   */
  synchronized void close() {
    if (!closing) {
      closing = true;
      List<HeldLease> leases = List.copyOf(renewed);
      beginSurrender(leases);
      // A job that closes its own member must be able to wait for the other jobs.
      interruptJobs(leases.stream().filter(lease -> !lease.isJobOfCurrentThread()).toList());
    }
    long ownLeases = renewed.stream().filter(HeldLease::waitsForCurrentThread).count();
    try {
      // The timer ends this wait: it abandons the leases, and fails the pending acquisitions.
      while ((pendingAcquisitions > 0 || renewed.size() > ownLeases)
          && pipeline.closeReason().isEmpty()) {
        runtime.waitOn(this);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
