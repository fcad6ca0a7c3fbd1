package io.ssyncd.embed;

import io.ssyncd.embed.internal.LeaseTable;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link ClusterMember#runExclusively}. A job has a thread only while it runs. A waiting
 * job watches the local replica, so it writes nothing to the log until its lease is free.
 * Thread-safe.
 */
final class ExclusiveJobs implements StatusPart {
  private static final Logger log = LoggerFactory.getLogger(ExclusiveJobs.class);

  /** Lets the other members go first, and keeps a job that returns at once from spinning. */
  private static final Duration PAUSE_AFTER_RUN = Duration.ofMillis(100);

  private static final Duration PAUSE_AFTER_FAILED_ACQUISITION = Duration.ofMillis(500);
  private static final Duration FIRST_BACKOFF = Duration.ofMillis(500);
  private static final Duration MAX_BACKOFF = Duration.ofSeconds(30);

  private final MemberRuntime runtime;
  private final LeaseClient leases;
  private final Set<Job> jobs = ConcurrentHashMap.newKeySet();

  /** The jobs that compete after their pause. Each waiting job is here or in {@link #blocked}. */
  private final Set<Job> ready = ConcurrentHashMap.newKeySet();

  /** The jobs whose lease is held, by its name. They cost no CPU time until it may be free. */
  private final Map<Bytes, Set<Job>> blocked = new ConcurrentHashMap<>();

  private @Nullable LeaseTable watchedTable;
  private long seenRevocations;
  private long refusals;
  private boolean closed;

  ExclusiveJobs(MemberRuntime runtime, LeaseClient leases) {
    this.runtime = runtime;
    this.leases = leases;
  }

  synchronized Subscription add(Bytes name, long ttlMs, Consumer<Lease> code) {
    if (closed) {
      throw new IllegalStateException("The job cannot be added, because the member has stopped.");
    }
    if (jobs.size() >= ClusterMember.MAX_JOBS) {
      refusals++;
      throw new IllegalStateException(
          "The job cannot be added, because this member has reached its limit of "
              + ClusterMember.MAX_JOBS
              + " jobs.");
    }
    Job job = new Job(name, ttlMs, code);
    jobs.add(job);
    ready.add(job);
    return job;
  }

  /** Runs on the member's timer while there is a quorum. */
  void tick() {
    LeaseTable table = leases.table();
    long revocations = table.revocations();
    if (!table.equals(watchedTable) || revocations != seenRevocations) {
      watchedTable = table;
      seenRevocations = revocations;
      table.onRelease(this::wake);
      blocked.keySet().forEach(this::wake);
    }
    long now = runtime.nanoTime();
    for (Job job : ready) {
      if (now - job.notBeforeNanos >= 0 && ready.remove(job) && !job.cancelled) {
        if (job.answered && table.get(job.name) != null) {
          block(job, table);
        } else {
          job.compete();
        }
      }
    }
  }

  private void block(Job job, LeaseTable table) {
    blocked.compute(
        job.name,
        (name, others) -> {
          Set<Job> all = others == null ? new HashSet<>() : others;
          all.add(job);
          return all;
        });
    // A release or a cancellation may have come before the job was added.
    if (table.get(job.name) == null || job.cancelled) {
      wake(job.name);
    }
  }

  private void wake(Bytes name) {
    Set<Job> woken = blocked.remove(name);
    if (woken != null) {
      ready.addAll(woken);
    }
  }

  /** Stops competing. {@link LeaseClient} interrupts the running jobs. */
  synchronized void close() {
    closed = true;
    jobs.forEach(job -> job.cancelled = true);
    jobs.clear();
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  @Override
  public synchronized List<NodeStatus.QueueStatus> queues() {
    return List.of(
        new NodeStatus.QueueStatus(
            "exclusive jobs", jobs.size(), ClusterMember.MAX_JOBS, refusals));
  }

  /** Adding a job to {@link #ready} passes its plain fields to the timer's thread. */
  private final class Job implements Subscription {
    private final Bytes name;
    private final long ttlMs;
    private final Consumer<Lease> code;
    private final Backoff backoff = new Backoff(FIRST_BACKOFF, MAX_BACKOFF);

    private volatile boolean cancelled;
    private volatile @Nullable HeldLease current;
    private long notBeforeNanos = runtime.nanoTime();
    private boolean lastAcquisitionFailed;

    /** Until the first answer, the replica may show a lease from a backup, which is void. */
    private boolean answered;

    Job(Bytes name, long ttlMs, Consumer<Lease> code) {
      this.name = name;
      this.ttlMs = ttlMs;
      this.code = code;
    }

    void compete() {
      var unused = leases.acquire(name, ttlMs).whenComplete(this::onAnswer);
    }

    private void onAnswer(Optional<Lease> lease, @Nullable Throwable error) {
      if (error != null) {
        if (!lastAcquisitionFailed && !cancelled) {
          log.warn(
              "This member cannot compete for job {} now, and keeps trying. {}",
              name.text(),
              FailureCause.unwrap(error).getMessage());
        }
        lastAcquisitionFailed = true;
        waitFor(PAUSE_AFTER_FAILED_ACQUISITION);
        return;
      }
      lastAcquisitionFailed = false;
      answered = true;
      if (lease.isEmpty()) {
        waitFor(Duration.ZERO);
        return;
      }
      try {
        runtime.start("ssyncd-job-" + name.text(), () -> run((HeldLease) lease.get()));
      } catch (OutOfMemoryError noThread) {
        // Otherwise this member would renew the lease for ever, and the job would run nowhere.
        lease.get().close();
        waitFor(backOff(noThread));
      }
    }

    private void run(HeldLease lease) {
      Duration pause = PAUSE_AFTER_RUN;
      long startedNanos = runtime.nanoTime();
      current = lease;
      try {
        if (!cancelled && lease.beginJob()) {
          log.debug("Job {} starts on this member with token {}.", name.text(), lease.token());
          code.accept(lease);
          backoff.reset();
        }
      } catch (Throwable e) {
        if (runtime.nanoTime() - startedNanos > MAX_BACKOFF.toNanos()) {
          backoff.reset();
        }
        if (lease.wasTakenAway()) {
          log.info(
              "Job {} lost its lease or was stopped, and ended with {}.",
              name.text(),
              e.toString());
        } else {
          pause = backOff(e);
        }
      } finally {
        lease.finishJob();
        current = null;
        lease.close();
        waitFor(pause);
      }
    }

    private Duration backOff(Throwable failure) {
      Duration pause = backoff.nextDelay();
      log.error(
          "Job {} failed. This member gives up the lease, and competes again in {} ms.",
          name.text(),
          pause.toMillis(),
          failure);
      return pause;
    }

    private void waitFor(Duration pause) {
      notBeforeNanos = runtime.nanoTime() + pause.toNanos();
      ready.add(this);
    }

    @Override
    public void close() {
      cancelled = true;
      jobs.remove(this);
      // The timer drops a cancelled job when it finds it ready.
      wake(name);
      HeldLease lease = current;
      if (lease != null) {
        leases.surrender(lease);
      }
    }
  }
}
