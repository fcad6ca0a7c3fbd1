package io.ssyncd.node.diff.internal;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.diff.TableDiff;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.TableListener;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/**
 * Compares the replicated state of two members, and responds to other members' comparison requests.
 * Thread-safe.
 */
public final class TableDiffs implements ReplicatedLog.Questions, AutoCloseable {
  /** The maximum number of differing records that one comparison lists. */
  public static final int MAX_RECORDS = 10_000;

  private static final int MAX_WAITING = 16;
  private static final int RESPONSE_TIMEOUT_SECONDS = 10;

  private final MemberRuntime runtime;
  private final ReplicatedLog raft;
  private final String self;
  private final Function<byte[], ? extends CompletableFuture<?>> propose;
  private final DiffRequestHandler requestHandler;
  private final ExecutorService thread;

  /** Each comparison passes one entry to {@code propose}, which fixes the compared log index. */
  public TableDiffs(
      MemberRuntime runtime,
      ReplicatedLog raft,
      SessionTable table,
      String self,
      Function<byte[], ? extends CompletableFuture<?>> propose) {
    this.runtime = runtime;
    this.raft = raft;
    this.self = self;
    this.propose = propose;
    this.requestHandler = new DiffRequestHandler(runtime, table);
    this.thread = runtime.newPool("ssyncd-diff-" + self, 1, MAX_WAITING);
  }

  /**
   * Returns the listener that copies the replicated state when a comparison's log entry is applied.
   * The caller must register it before any log entry is applied.
   */
  public TableListener listener() {
    return requestHandler;
  }

  /**
   * Releases the expired point-in-time copies of the replicated state that were kept for
   * comparisons. Call periodically.
   */
  public void tick() {
    requestHandler.releaseExpiredComparisons();
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] bytes) {
    CompletableFuture<byte[]> done = new CompletableFuture<>();
    try {
      DiffRequest diffRequest = DiffRequest.decode(bytes);
      thread.execute(
          () -> {
            try {
              done.complete(requestHandler.handle(diffRequest));
            } catch (Exception | Error e) {
              done.completeExceptionally(e);
            }
          });
    } catch (IllegalArgumentException e) {
      done.completeExceptionally(e);
    } catch (RejectedExecutionException e) {
      done.completeExceptionally(
          new RejectedExecutionException(
              MAX_WAITING + " comparison requests are already queued. Retry later."));
    }
    return done;
  }

  /**
   * Compares two members' replicated state. Blocks.
   *
   * @param first the first member's name
   * @param second the second member's name
   * @param maxRecords the maximum number of differing records to list, up to {@value #MAX_RECORDS}
   * @throws IllegalArgumentException if the names are not two different members
   * @throws LogUnavailableException if a member does not respond, or if the log entry that makes
   *     both members copy their state cannot be committed
   */
  public TableDiff compare(String first, String second, int maxRecords)
      throws LogUnavailableException, InterruptedException {
    if (first.equals(second)) {
      throw new IllegalArgumentException(
          "Cannot compare " + first + " with itself. Name two different members.");
    }
    for (String member : new String[] {first, second}) {
      if (raft.members().stream().noneMatch(known -> known.name().equals(member))) {
        throw new IllegalArgumentException("The cluster has no member named " + member + ".");
      }
    }
    if (maxRecords < 1 || maxRecords > MAX_RECORDS) {
      throw new IllegalArgumentException(
          "The number of records to list must be 1 to "
              + MAX_RECORDS
              + ", but is "
              + maxRecords
              + ".");
    }
    UUID request = runtime.newId();
    ReplicaComparison comparison =
        new ReplicaComparison(runtime, request, first, second, maxRecords, this::sendRequest);
    try {
      comparison.prepareBothMembersForComparison();
      commitComparisonRequestToLog(request);
      return comparison.compare();
    } finally {
      comparison.endComparisonOnBothMembers();
    }
  }

  private void commitComparisonRequestToLog(UUID comparisonId)
      throws LogUnavailableException, InterruptedException {
    CompletableFuture<?> mark;
    try {
      mark = propose.apply(EntryCodec.encode(new Entry.Mark(comparisonId)));
    } catch (RuntimeException e) {
      mark = CompletableFuture.failedFuture(e);
    }
    Object unused = awaitResponse(mark, "The comparison request was not committed to the Raft log");
  }

  private byte[] sendRequest(String member, DiffRequest diffRequest)
      throws LogUnavailableException, InterruptedException {
    return awaitResponse(
        member.equals(self)
            ? answer(self, diffRequest.encode())
            : raft.ask(member, diffRequest.encode()),
        member + " did not respond");
  }

  private <T> T awaitResponse(CompletableFuture<T> response, String failureMessage)
      throws LogUnavailableException, InterruptedException {
    try {
      return runtime.await(response, Duration.ofSeconds(RESPONSE_TIMEOUT_SECONDS));
    } catch (ExecutionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new LogUnavailableException(failureMessage + ": " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new LogUnavailableException(
          failureMessage + " within " + RESPONSE_TIMEOUT_SECONDS + " s.", e);
    }
  }

  /** Stops the thread that handles comparison requests. */
  @Override
  public void close() {
    thread.shutdownNow();
  }
}
