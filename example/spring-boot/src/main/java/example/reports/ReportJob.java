package example.reports;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.Subscription;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.SmartLifecycle;
import org.springframework.stereotype.Component;
import org.springframework.util.Assert;

/**
 * Creates one report for each period, on the instance that holds the lease. The schedule is stored
 * in the cluster, so a new holder continues it and catches up on missed periods.
 *
 * <p>Each period is <em>recorded exactly once</em>, whatever crashes or pauses. The work before
 * that runs <em>at least once</em>: if the holder crashes before the commit, its successor repeats
 * the work, and a paused holder can resume it beside its successor. An effect outside the cluster,
 * such as an email, must therefore use the period as an idempotency key. An external database
 * should also reject tokens below the highest {@link Lease#token} that it has seen.
 *
 * <p>Spring starts a {@link SmartLifecycle} of the default phase last and stops it first, before it
 * destroys any bean. The job can therefore use other beans until it returns.
 */
@Component
class ReportJob implements SmartLifecycle {
  private static final Logger log = LoggerFactory.getLogger(ReportJob.class);
  private static final String NAME = "report";
  private static final int RETAINED_PERIODS = 1000;
  private static final int STOP_TIMEOUT_SECONDS = 10;
  private static final Codec<Instant> INSTANT = Codec.text(Instant::toString, Instant::parse);

  private final ClusterMember member;
  private final Duration period;
  private final Duration timeToLive;
  private final ReplicatedMap<String, Instant> lastRuns;
  private final ReplicatedMap<Instant, String> reports;

  /** Held by the job's thread, so that {@link #stop} can wait for it. */
  private final ReentrantLock running = new ReentrantLock();

  private volatile @Nullable Subscription subscription;
  private volatile @Nullable Lease latestLease;

  ReportJob(
      ClusterMember member,
      @Value("${reports.period}") Duration period,
      @Value("${reports.lease-time-to-live}") Duration timeToLive) {
    Assert.isTrue(period.toMillis() > 0, "reports.period must be at least 1 ms.");
    this.member = member;
    this.period = period;
    this.timeToLive = timeToLive;
    this.lastRuns = member.map("last-runs", Codec.UTF8, INSTANT);
    this.reports = member.map("reports", INSTANT, Codec.UTF8);
  }

  @Override
  public void start() {
    subscription = member.runExclusively(NAME, timeToLive, this::runWhileHeld);
  }

  private void runWhileHeld(Lease lease) {
    running.lock();
    try {
      latestLease = lease;
      while (lease.isValid()) {
        runNextPeriod(lease);
      }
    } catch (InterruptedException e) {
      log.info("The job stops here, because its lease has ended.");
    } catch (ExecutionException e) {
      // The library logs this and competes again. The next holder's getLatest or ifValue finds out
      // whether an unconfirmed commit was applied.
      throw new IllegalStateException("The cluster did not confirm a request.", e.getCause());
    } finally {
      running.unlock();
    }
  }

  /** Waits with {@code get}, because {@code join} would ignore the interrupt. */
  private void runNextPeriod(Lease lease) throws InterruptedException, ExecutionException {
    Optional<Instant> last = lastRuns.getLatest(NAME).get();
    long now = System.currentTimeMillis();
    Instant due =
        last.map(run -> run.plus(period))
            .orElse(Instant.ofEpochMilli(now - now % period.toMillis()));
    TimeUnit.MILLISECONDS.sleep(due.toEpochMilli() - now);

    // Your work goes here.
    String report = member.name() + " with token " + lease.token();

    // ifHeld refuses a former holder, and ifValue refuses a period that is already recorded.
    boolean recorded =
        member
            .transaction()
            .ifHeld(lease)
            .ifValue(lastRuns, NAME, last)
            .put(lastRuns, NAME, due)
            .put(reports, due, report)
            .remove(reports, due.minus(period.multipliedBy(RETAINED_PERIODS)))
            .commit()
            .get();
    log.info("{} the report for {}: {}", recorded ? "Recorded" : "Discarded", due, report);
  }

  /** Interrupts the job and waits for it. Its return releases the lease to another instance. */
  @Override
  public void stop() {
    if (subscription != null) {
      subscription.close();
      subscription = null;
    }
    try {
      if (running.tryLock(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        running.unlock();
      } else {
        log.warn("The job has not returned in {} s. The shutdown continues.", STOP_TIMEOUT_SECONDS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public boolean isRunning() {
    return subscription != null;
  }

  boolean holdsLease() {
    Lease lease = latestLease;
    return lease != null && lease.isValid();
  }

  /** Reads the local replica, which can lag behind the cluster. */
  SortedMap<Instant, String> reports() {
    SortedMap<Instant, String> sorted = new TreeMap<>();
    reports.forEach(entry -> sorted.put(entry.getKey(), entry.getValue()));
    return sorted;
  }
}
