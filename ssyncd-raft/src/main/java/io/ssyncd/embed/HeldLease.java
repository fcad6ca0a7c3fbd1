package io.ssyncd.embed;

import io.ssyncd.embed.internal.LeaseTable;
import io.ssyncd.embed.internal.LeaseTimers;
import io.ssyncd.session.Bytes;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The holder's side of one grant. A lease first <em>ends</em>, which the application sees, and is
 * then released. {@link LeaseClient} may keep renewing it in between, while its job returns.
 */
final class HeldLease implements Lease {
  final LeaseTable.Grant grant;

  /** Completes after the first attempt to release the lease. Guarded by the client's lock. */
  @Nullable CompletableFuture<Void> release;

  private final LeaseClient client;
  private volatile boolean valid = true;
  private volatile boolean takenAway;
  private volatile boolean closed;
  private final LossSignal lost = new LossSignal();

  /**
   * Keeps an interrupt from arriving after the job has returned. The timer never takes this lock.
   */
  private final Object interruptLock = new Object();

  private boolean jobInterrupted;
  private volatile @Nullable Thread job;
  private volatile @Nullable Thread signallingThread;

  HeldLease(LeaseClient client, LeaseTable.Grant grant) {
    this.client = client;
    this.grant = grant;
  }

  Bytes name() {
    return grant.name();
  }

  @Override
  public long token() {
    return grant.token();
  }

  @Override
  public boolean isValid() {
    if (valid && (isOverdue() || client.isOutvoted())) {
      // A late confirmation must not revive a lease that a caller has seen as invalid.
      valid = false;
      client.reportOverdue(this);
    }
    return valid;
  }

  boolean isOverdue() {
    return client.nanosSinceRenewal() >= LeaseTimers.validityNanos(grant.ttlMs());
  }

  @Override
  public CompletableFuture<Void> lost() {
    return valid ? lost : CompletableFuture.completedFuture(null);
  }

  /** Makes the calling thread the lease's job. Returns false if the lease has ended. */
  boolean beginJob() {
    job = Thread.currentThread();
    return isValid();
  }

  /** Clears the calling thread's interrupt, which was meant for the job. */
  void finishJob() {
    synchronized (interruptLock) {
      job = null;
      Thread.interrupted();
    }
  }

  /** Interrupts the job, at most once. This blocks while the job is stuck in a file's channel. */
  void interruptJob() {
    synchronized (interruptLock) {
      Thread running = job;
      if (running != null && !jobInterrupted) {
        jobInterrupted = true;
        running.interrupt();
      }
    }
  }

  boolean hasJob() {
    return job != null;
  }

  boolean isJobOfCurrentThread() {
    return Thread.currentThread().equals(job);
  }

  /** Returns whether the lease's release waits for code that runs on the calling thread. */
  boolean waitsForCurrentThread() {
    return isJobOfCurrentThread() || Thread.currentThread().equals(signallingThread);
  }

  /** Returns whether the lease has ended for another reason than a call of {@link #close}. */
  boolean wasTakenAway() {
    return takenAway || (!closed && !isValid());
  }

  /** Invalidates the lease. The caller must then interrupt the job, and call {@link #signal}. */
  void takeAway() {
    takenAway = true;
    valid = false;
  }

  /** Runs the continuations of {@link #lost}, which may block. */
  void signal() {
    if (!lost.isDone()) {
      signallingThread = Thread.currentThread();
      lost.signal();
      signallingThread = null;
    }
  }

  @Override
  public void close() {
    if (hasJob() && !isJobOfCurrentThread()) {
      client.surrender(this);
      return;
    }
    boolean wasValid = isValid();
    closed = true;
    valid = false;
    signal();
    CompletableFuture<Void> released = client.release(this);
    if (wasValid) {
      try {
        client.runtime.await(released);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      } catch (ExecutionException e) {
        throw new AssertionError("A failed release is retried, and never fails its future.", e);
      }
    }
  }

  @Override
  public String toString() {
    return "Lease[" + name().text() + ", token " + token() + "]";
  }
}
