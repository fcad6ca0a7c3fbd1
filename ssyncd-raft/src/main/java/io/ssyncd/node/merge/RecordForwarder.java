package io.ssyncd.node.merge;

import io.ssyncd.log.BatchBuilder;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.base.FailureCause;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the pending records of one farm or record kind to the leader. One request is in flight at a
 * time, and a record stays queued until a leader acknowledges it. Confined to one thread.
 */
final class RecordForwarder {
  /**
   * The delay before the first retry of a failed forwarding request. It is short, because a new
   * leader accepts records a few milliseconds after its election.
   */
  private static final Duration RETRY = Duration.ofMillis(10);

  private static final Duration RETRY_MAX = Duration.ofSeconds(2);
  private static final Logger log = LoggerFactory.getLogger(RecordForwarder.class);

  private final String name;
  private final RecordForwardingQueue queue;
  private final NodeLoop thread;
  private final BiFunction<String, byte[], CompletableFuture<byte[]>> requestSender;
  private final LongSupplier aheadMs;
  private final Runnable wake;
  private final Backoff retry = new Backoff(RETRY, RETRY_MAX);

  private @Nullable String leader;

  /**
   * The number of the latest forwarding request. It is used to ignore a late response to a request
   * that was sent to an earlier leader.
   */
  private long requestNumber;

  /** Whether a request is in flight or a retry is scheduled. */
  private boolean busy;

  private boolean failureLogged;

  /**
   * Creates a forwarder that sends the records in {@code queue} to the leader.
   *
   * @param requestSender sends a request to the named member, which may be this member
   * @param aheadMs how many milliseconds to add to this host's timestamps to convert them to those
   *     of the replicated state
   * @param wake schedules a call of {@link #sendNextBatchToLeader}
   */
  RecordForwarder(
      String name,
      RecordForwardingQueue queue,
      NodeLoop thread,
      BiFunction<String, byte[], CompletableFuture<byte[]>> requestSender,
      LongSupplier aheadMs,
      Runnable wake) {
    this.name = name;
    this.queue = queue;
    this.thread = thread;
    this.requestSender = requestSender;
    this.aheadMs = aheadMs;
    this.wake = wake;
  }

  RecordForwardingQueue queue() {
    return queue;
  }

  /**
   * Sends the next batch of queued records to the given leader, unless a request is in flight or a
   * retry delay is running. If the leader has changed, sends immediately instead of waiting for the
   * previous request to time out.
   */
  void sendNextBatchToLeader(String leaderName) {
    if (!leaderName.equals(leader)) {
      leader = leaderName;
      requestNumber++;
      busy = false;
      failureLogged = false;
      retry.reset();
    }
    if (busy || queue.recordsAwaitingAcknowledgement().size() == 0) {
      return;
    }
    BatchBuilder batch = new BatchBuilder();
    List<SessionRecord> records = fillBatchWithUnacknowledgedRecords(batch);
    if (records.isEmpty()) {
      return;
    }
    busy = true;
    long number = ++requestNumber;
    var unused =
        requestSender
            .apply(leaderName, RecordForwardingCodec.encodeRequest(batch))
            .whenComplete(
                (response, error) ->
                    thread.execute(() -> onResponse(number, records, response, error)));
  }

  private List<SessionRecord> fillBatchWithUnacknowledgedRecords(BatchBuilder batch) {
    long ahead = aheadMs.getAsLong();
    List<SessionRecord> taken = new ArrayList<>();
    for (SessionRecord record :
        queue.recordsAwaitingAcknowledgement().peek(EntryCodec.MAX_MUTATIONS)) {
      try {
        if (!batch.add(new Mutation.Put(record.later(ahead)))) {
          break;
        }
        taken.add(record);
      } catch (IllegalArgumentException e) {
        queue.recordsAwaitingAcknowledgement().removeIfUnchanged(record);
        log.error("{}: A session cannot be encoded and is not forwarded: {}", name, e.getMessage());
      }
    }
    return taken;
  }

  private void onResponse(
      long respondedRequestNumber,
      List<SessionRecord> records,
      byte @Nullable [] response,
      @Nullable Throwable error) {
    if (respondedRequestNumber != requestNumber) {
      return;
    }
    if (response != null && RecordForwardingCodec.isSuccessResponse(response)) {
      queue.onAcknowledged(records);
      retry.reset();
      onRequestFinished(respondedRequestNumber);
      return;
    }
    queue.onForwardingFailed();
    if (error != null && !failureLogged) {
      failureLogged = true;
      log.info(
          "{}: Leader {} is unreachable or runs a release that cannot merge sessions. {} sessions"
              + " stay queued for a retry. Cause: {}",
          name,
          leader,
          queue.recordsAwaitingAcknowledgement().size(),
          FailureCause.messageOf(FailureCause.unwrap(error)));
    }
    NodeLoop.Timer unused =
        thread.schedule(retry.nextDelay(), () -> onRequestFinished(respondedRequestNumber));
  }

  private void onRequestFinished(long finishedRequestNumber) {
    if (finishedRequestNumber == requestNumber) {
      busy = false;
      wake.run();
    }
  }
}
