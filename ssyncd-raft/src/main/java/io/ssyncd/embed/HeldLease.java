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
 *
 * <p>Lock order: the client's lock comes before this object's.
 */
final class HeldLease implements Lease {
  final LeaseTable.Grant grant;

  /** Completes after the first attempt to release the lease. Guarded by the client's lock. */
  @Nullable CompletableFuture<Void> release;

  private final LeaseClient client;
  private volatile boolean valid = true;
  private boolean ended;
  private @Nullable CompletableFuture<Void> lost;
  private @Nullable Thread job;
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
    if (valid && isOverdue()) {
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
  public synchronized CompletableFuture<Void> lost() {
    if (ended) {
      return CompletableFuture.completedFuture(null);
    }
    // An earlier caller may have cancelled the future, or let it time out.
    if (lost == null || lost.isDone()) {
      lost = new CompletableFuture<>();
    }
    return lost;
  }

  /** Lets the calling thread be interrupted when the lease ends. Returns false if it has ended. */
  synchronized boolean beginJob() {
    if (!isValid()) {
      return false;
    }
    job = Thread.currentThread();
    return true;
  }

  /** Clears the calling thread's interrupt, which was meant for the job. */
  synchronized void finishJob() {
    job = null;
    Thread.interrupted();
  }

  synchronized boolean hasJob() {
    return job != null;
  }

  /** Returns whether the lease's release waits for code that runs on the calling thread. */
  synchronized boolean waitsForCurrentThread() {
    return Thread.currentThread().equals(job) || Thread.currentThread().equals(signallingThread);
  }

  /** Invalidates the lease and interrupts its job. The caller must then call {@link #signal}. */
  synchronized void end() {
    valid = false;
    if (!ended && job != null && !job.equals(Thread.currentThread())) {
      job.interrupt();
    }
    ended = true;
  }

  /** Runs the continuations of {@link #lost}, which may block. */
  void signal() {
    CompletableFuture<Void> future;
    synchronized (this) {
      future = lost;
    }
    if (future != null && !future.isDone()) {
      signallingThread = Thread.currentThread();
      future.complete(null);
      signallingThread = null;
    }
  }

  @Override
  public void close() {
    boolean wasValid = isValid();
    end();
    signal();
    CompletableFuture<Void> released = client.release(this);
    if (wasValid) {
      try {
        released.get();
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
