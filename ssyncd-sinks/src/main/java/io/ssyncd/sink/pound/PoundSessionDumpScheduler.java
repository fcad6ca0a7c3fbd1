package io.ssyncd.sink.pound;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.source.pound.Dump;
import io.ssyncd.source.pound.PoundConnection;
import io.ssyncd.source.pound.PoundLink;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Schedules a dump (a full listing) of Pound's sessions after ssyncd has written to Pound. Pound
 * drops its session events during a write, and the dump reveals the changes that ssyncd missed. A
 * dump also recovers the sessions that ssyncd ignored at {@code http.max-sessions}.
 *
 * <p>Dumps are kept rare, because frequent dumps under load have crashed Pound 2.8a.15, and a dump
 * delays the next write. A burst of writes gets only one dump, and the interval between dumps grows
 * while the writes continue. Thread-safe.
 */
final class PoundSessionDumpScheduler {
  /** A burst of writes counts as finished after this time without a write. */
  private static final long BURST_END_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * The maximum delay between the start of a burst of writes to Pound and the first request for a
   * session dump.
   */
  private static final long FIRST_WAIT_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final Duration FIRST_SPACING = Duration.ofSeconds(1);
  private static final Duration LONGEST_SPACING = Duration.ofSeconds(30);

  /**
   * The interval between session dumps grows while ssyncd keeps writing to Pound. It returns to its
   * initial value after this time without a write.
   */
  private static final long BACKOFF_RESET_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final long POLL_MS = 100;
  private static final Logger log = LoggerFactory.getLogger(PoundSessionDumpScheduler.class);

  private final PoundLink link;
  private final Lock writeLock;

  /**
   * The connection on which a session dump must be requested, because Pound may have dropped
   * session events during a write. Null if no dump is pending.
   */
  private @Nullable PoundConnection pendingConnection;

  private long firstWriteNanos;
  private long lastWriteNanos = System.nanoTime() - BACKOFF_RESET_NANOS;
  private long notBeforeNanos;
  private long nextRecoveryNanos = System.nanoTime();
  private final Backoff spacing = new Backoff(FIRST_SPACING, LONGEST_SPACING);

  /**
   * @param writeLock the lock that is held during each write to Pound
   */
  PoundSessionDumpScheduler(PoundLink link, Lock writeLock) {
    this.link = link;
    this.writeLock = writeLock;
  }

  /** Schedules a dump after a write, because Pound may have dropped session events during it. */
  synchronized void scheduleSessionDumpAfterWrite(PoundConnection pound) {
    long now = System.nanoTime();
    if (now - lastWriteNanos >= BACKOFF_RESET_NANOS) {
      spacing.reset();
      notBeforeNanos = now;
    }
    lastWriteNanos = now;
    if (pendingConnection == null) {
      firstWriteNanos = now;
      scheduleNextCheck();
    }
    pendingConnection = pound;
  }

  private void scheduleNextCheck() {
    CompletableFuture.delayedExecutor(POLL_MS, TimeUnit.MILLISECONDS, link::later)
        .execute(this::requestSessionDumpIfDue);
  }

  private void requestSessionDumpIfDue() {
    if (!tryRequestDump(this::claimConnectionIfDumpIsDue)) {
      scheduleNextCheck();
    }
  }

  /** Requests a dump if there is space again for sessions that were ignored. Call periodically. */
  void recoverIgnoredSessionsIfPossible() {
    if (link.mirror().hasSpaceForMissingSessions()) {
      boolean unused = tryRequestDump(this::claimConnectionIfRecoveryIsDue);
    }
  }

  /** Arranges the dump that must show which restored sessions are unused before they expire. */
  void requestDumpForExpiry(PoundConnection pound) {
    Dump last = pound.lastDump();
    if (!pound.isTelling()) {
      scheduleSessionDumpAfterWrite(pound);
    } else if (last != null && last.liveness() == Dump.Liveness.UNPROVEN) {
      // The dump of a dry run has no canary, so it does not prove that Pound sends events.
      boolean unused = tryRequestDump(this::claimConnectionIfRecoveryIsDue);
    }
  }

  private synchronized @Nullable PoundConnection claimConnectionIfRecoveryIsDue() {
    PoundConnection pound = link.currentConnection();
    long now = System.nanoTime();
    if (pound == null || pound.isDumping() || now - nextRecoveryNanos < 0) {
      return null;
    }
    nextRecoveryNanos = now + LONGEST_SPACING.toNanos();
    return pound;
  }

  /** Requests a dump on the supplied connection, if any. Returns false if a write is running. */
  private boolean tryRequestDump(Supplier<@Nullable PoundConnection> connection) {
    if (!writeLock.tryLock()) {
      return false;
    }
    try {
      PoundConnection pound = connection.get();
      if (pound != null) {
        var unused = pound.request();
      }
    } catch (IOException e) {
      // The failed dump request is not retried, because the next connection to Pound starts with a
      // session dump anyway.
      log.debug("Farm {}: cannot request a session dump from Pound.", link.config().farm(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      writeLock.unlock();
    }
    return true;
  }

  /**
   * Returns the connection on which to request a dump now, or null if no dump is needed or it is
   * not due yet.
   */
  private synchronized @Nullable PoundConnection claimConnectionIfDumpIsDue() {
    PoundConnection pound = pendingConnection;
    if (pound == null || pound.isTelling() || !link.isCurrentConnection(pound)) {
      pendingConnection = null;
      return null;
    }
    long now = System.nanoTime();
    boolean due =
        now - lastWriteNanos >= BURST_END_NANOS || now - firstWriteNanos >= FIRST_WAIT_NANOS;
    if (!due || now - notBeforeNanos < 0 || pound.isDumping()) {
      scheduleNextCheck();
      return null;
    }
    pendingConnection = null;
    notBeforeNanos = now + spacing.nextDelay().toNanos();
    return pound;
  }
}
