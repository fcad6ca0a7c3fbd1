package io.ssyncd.node.base;

import io.ssyncd.log.Committed;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.table.state.SessionTable;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Proposes entries to the Raft log and retries until they are applied locally. A retry can commit
 * an entry twice, so every entry must be idempotent or carry a request ID or sequence number (Raft
 * paper, section 8). Thread-safe.
 */
public final class Proposer implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(Proposer.class);

  /** Blocks log entries that some member's software version could not apply. */
  @FunctionalInterface
  public interface EntryCompatibilityCheck {
    /**
     * Checks that every member can apply the entry.
     *
     * @throws LogUnavailableException if some member cannot; the message names that member
     */
    void requireSupportedByAllMembers(byte[] entry) throws LogUnavailableException;

    /** Returns the entry to propose, which may enable a format that all members now support. */
    default byte[] withNewFormats(byte[] entry) {
      return entry;
    }
  }

  private static final String UNCONFIRMED_PREFIX =
      "The change is not confirmed, but may still be committed later: ";

  private final MemberRuntime runtime;
  private final ReplicatedLog raft;
  private final SessionTable table;
  private final EntryCompatibilityCheck gate;
  private final NodeLoop timer;
  private final NodeTuning tuning;
  private final Set<PendingProposal> pendingProposals = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;

  public Proposer(
      MemberRuntime runtime,
      ReplicatedLog raft,
      SessionTable table,
      EntryCompatibilityCheck gate,
      NodeLoop timer,
      NodeTuning tuning) {
    this.runtime = runtime;
    this.raft = raft;
    this.table = table;
    this.gate = gate;
    this.timer = timer;
    this.tuning = tuning;
  }

  public int maxEntryBytes() {
    return raft.maxEntryBytes();
  }

  /**
   * Proposes an entry without retrying, after checking that every member can apply it. All of this
   * member's proposals use this method.
   *
   * @return a future that completes when the entry is applied locally and the listeners have been
   *     notified
   */
  public CompletableFuture<Committed> proposeOnce(byte[] entry) {
    try {
      gate.requireSupportedByAllMembers(entry);
      return raft.propose(gate.withNewFormats(entry))
          .thenCompose(
              committed -> table.awaitApplied(committed.index()).thenApply(index -> committed));
    } catch (LogUnavailableException | RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Proposes an entry and retries until it is applied locally. On timeout, the future fails with
   * {@link LogUnavailableException}, but the entry may still commit later. Cancelling the future
   * stops the retries. Slow disks extend the timeout.
   */
  public CompletableFuture<Committed> propose(byte[] entry, Duration timeout) {
    PendingProposal attempt = new PendingProposal(entry, () -> true, null);
    NodeLoop.Timer late =
        timer.schedule(timeout.plus(raft.slowDiskAllowance()), attempt::failWithTimeout);
    var unused = attempt.done.whenComplete((committed, error) -> late.cancel());
    return startProposal(attempt);
  }

  /**
   * Proposes an entry and retries while {@code shouldRetry} returns true. Once it returns false,
   * the returned future is cancelled.
   *
   * @param description describes the entry in the message that is logged for each retry
   */
  public CompletableFuture<Committed> proposeAndRetryWhile(
      BooleanSupplier shouldRetry, String description, byte[] entry) {
    return startProposal(new PendingProposal(entry, shouldRetry, description));
  }

  /**
   * Proposes an entry with retries and blocks until it is applied locally or the timeout expires.
   */
  public Committed commit(byte[] entry, Duration timeout)
      throws LogUnavailableException, InterruptedException {
    CompletableFuture<Committed> done = propose(entry, timeout);
    try {
      return runtime.await(done);
    } catch (ExecutionException e) {
      Throwable cause = FailureCause.unwrap(e);
      throw new LogUnavailableException(FailureCause.messageOf(cause), cause);
    } finally {
      done.cancel(false);
    }
  }

  /**
   * Waits until this member has applied every entry that was committed before this call (Raft
   * paper, section 8).
   *
   * @throws LogUnavailableException if the read barrier fails or times out
   */
  public void awaitReadBarrier() throws LogUnavailableException, InterruptedException {
    long timeoutMs = tuning.barrierTimeout().plus(raft.slowDiskAllowance()).toMillis();
    try {
      long unused = runtime.await(raft.barrier(), Duration.ofMillis(timeoutMs));
    } catch (ExecutionException | CancellationException e) {
      throw new LogUnavailableException(
          "This member could not confirm that its replica is up to date: "
              + FailureCause.messageOf(FailureCause.unwrap(e))
              + ".",
          e);
    } catch (TimeoutException e) {
      throw new LogUnavailableException(
          "This member could not confirm within "
              + timeoutMs
              + " ms that its replica is up to date.",
          e);
    }
  }

  private CompletableFuture<Committed> startProposal(PendingProposal proposal) {
    pendingProposals.add(proposal);
    var unused =
        proposal.done.whenComplete((committed, error) -> pendingProposals.remove(proposal));
    if (closed) {
      proposal.failWithShutdown();
    }
    proposal.propose();
    return proposal.done;
  }

  /** Fails all pending and future proposals that use retries. */
  @Override
  public void close() {
    closed = true;
    pendingProposals.forEach(PendingProposal::failWithShutdown);
  }

  /** An entry that is retried until its future completes or is cancelled. */
  private final class PendingProposal {
    private final byte[] entry;
    private final BooleanSupplier wanted;
    private final @Nullable String description;
    private final Backoff backoff = new Backoff(tuning.proposeRetry(), tuning.proposeRetryMax());
    private final CompletableFuture<Committed> done = new CompletableFuture<>();
    private volatile Throwable timeoutError =
        new LogUnavailableException(UNCONFIRMED_PREFIX + "the leader has not responded yet");

    PendingProposal(byte[] entry, BooleanSupplier wanted, @Nullable String description) {
      this.entry = entry;
      this.wanted = wanted;
      this.description = description;
    }

    void propose() {
      if (!wanted.getAsBoolean()) {
        done.cancel(false);
      }
      if (!done.isDone()) {
        var unused = proposeOnce(entry).whenComplete(this::onResponse);
      }
    }

    private void onResponse(@Nullable Committed committed, @Nullable Throwable error) {
      if (committed != null) {
        done.complete(committed);
        return;
      }
      Throwable cause = FailureCause.unwrap(error);
      if (cause instanceof LogUnavailableException || cause instanceof RejectedExecutionException) {
        if (description != null) {
          log.info(
              "{} was not committed and will be retried: {}",
              description,
              FailureCause.messageOf(cause));
        } else {
          log.debug(
              "Retrying a log entry of {} bytes: {}", entry.length, FailureCause.messageOf(cause));
        }
        timeoutError =
            new LogUnavailableException(UNCONFIRMED_PREFIX + FailureCause.messageOf(cause), cause);
        timer.schedule(backoff.nextDelay(), this::propose);
      } else {
        done.completeExceptionally(cause);
      }
    }

    void failWithTimeout() {
      done.completeExceptionally(timeoutError);
    }

    void failWithShutdown() {
      done.completeExceptionally(
          new LogUnavailableException(
              "This member is shutting down. Changes that were already submitted may still be"
                  + " committed."));
    }
  }
}
