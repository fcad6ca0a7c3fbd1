package io.ssyncd.log.atomix.server;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.roster.Membership;
import io.ssyncd.log.atomix.roster.ProgressMarks;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out from the peers that this member's directory went back in time, and then restricts its
 * votes as after the loss of its log.
 *
 * <p>Each member stores a progress mark, and then sends it to its peers, which store it too. A peer
 * therefore remembers a higher mark than the member's own only after a rollback. The mark rises
 * with the first commit after a start and then periodically, which also exposes an image of a
 * running member. It rises only while the member is level with a leader, so restarts cannot erase
 * the evidence. It is at least the commit index, so catching up does.
 *
 * <p>Requests and responses are {@code sender's mark i64 | receiver's mark i64}. Runs on the Raft
 * thread, unless a method says otherwise.
 */
public final class RollbackDetector {
  private static final Logger log = LoggerFactory.getLogger(RollbackDetector.class);
  private static final String SUBJECT = "ssyncd-progress";
  private static final Duration MARK_INTERVAL = Duration.ofSeconds(5);

  private final LogConfig config;
  private final ServerContext context;
  private final Transport transport;
  private final Supplier<Duration> requestTimeout;
  private final Membership membership;
  private final VotingRestrictionAfterLogLoss restriction;
  private final ProgressMarks marks;

  /** Without a mark at startup, the peers may remember one of an earlier directory. */
  private final boolean startedWithMark;

  private long markedCommitIndex = Long.MAX_VALUE;
  private long nextMarkNanos = System.nanoTime();
  private volatile boolean stopped;

  /** The commit index up to which a rolled-back state may have supplied the entries. */
  private long suspectCommitIndex;

  public RollbackDetector(
      LogConfig config,
      ServerContext context,
      Transport transport,
      Supplier<Duration> requestTimeout,
      Membership membership,
      VotingRestrictionAfterLogLoss restriction) {
    this.config = config;
    this.context = context;
    this.transport = transport;
    this.requestTimeout = requestTimeout;
    this.membership = membership;
    this.restriction = restriction;
    marks = new ProgressMarks(config, this::exchangeWithAll);
    startedWithMark = marks.storedOwnMark() > 0;
  }

  /** Call after the stored commit index is recovered, and before the first role. */
  public void start() {
    markedCommitIndex = context.getCommitIndex();
    suspectCommitIndex = markedCommitIndex;
    transport.registerHandler(
        SUBJECT, (peer, request) -> receive(peer, request).thenApply(done -> encodeFor(peer)));
    if (startedWithMark) {
      exchangeWithAll();
    }
  }

  /** Blocks during the last write. Thread-safe. */
  public void stop() {
    stopped = true;
    marks.close();
  }

  /** Call after each commit, and periodically. */
  public void markProgressIfDue() {
    long commitIndex = context.getCommitIndex();
    if (commitIndex > markedCommitIndex
        && System.nanoTime() - nextMarkNanos >= 0
        && isLevelWithLeader()) {
      markedCommitIndex = commitIndex;
      nextMarkNanos = System.nanoTime() + MARK_INTERVAL.toNanos();
      raise(config.member(), Math.max(commitIndex, marks.get(config.member()) + 1));
    }
  }

  /** Restores the votes of a member whose lost entries a leader has replaced. Call periodically. */
  public void liftRestrictionIfLevel() {
    if (restriction.isTargetUnknown()
        && context.getCommitIndex() > suspectCommitIndex
        && isLevelWithLeader()) {
      restriction.setCatchUpTarget(LastLogPosition.of(context));
    }
  }

  /** Returns whether the log has all earlier terms, and all that the leader has committed. */
  private boolean isLevelWithLeader() {
    return context.getLeader() != null
        && context.hasAllReportedCommits()
        && LastLogPosition.of(context).term() == context.getTerm();
  }

  private void exchangeWithAll() {
    for (String peer : membership.memberList().members().keySet()) {
      if (!peer.equals(config.member())) {
        var unused = exchangeWith(peer);
      }
    }
  }

  /** Completes once both members have compared their marks, or the request failed. Thread-safe. */
  public CompletableFuture<Void> exchangeWith(String peer) {
    return transport
        .sendRequest(peer, SUBJECT, encodeFor(peer), requestTimeout.get())
        .thenCompose(response -> receive(peer, response))
        .exceptionally(
            error -> {
              log.trace("Cannot compare progress marks with {}.", peer, error);
              return null;
            });
  }

  private byte[] encodeFor(String peer) {
    return new FieldWriter()
        .writeI64(marks.storedOwnMark())
        .writeI64(marks.get(peer))
        .toByteArray();
  }

  private CompletableFuture<Void> receive(String peer, byte[] message) {
    FieldReader from = new FieldReader("the progress marks", message, 2 * Long.BYTES);
    raise(peer, from.readI64());
    long remembered = from.readI64();
    return isAheadOfOwnMark(remembered)
        ? CompletableFuture.runAsync(
            () -> onHigherMark(peer, remembered), context.getThreadContext())
        : CompletableFuture.completedFuture(null);
  }

  private boolean isAheadOfOwnMark(long remembered) {
    long own = marks.get(config.member());
    return own > 0 && remembered > own;
  }

  private void onHigherMark(String peer, long remembered) {
    if (stopped || !isAheadOfOwnMark(remembered)) {
      return;
    }
    if (startedWithMark) {
      if (!restriction.isTargetUnknown()) {
        log.warn(
            "{} was rolled back: {} has seen a later state of it. {} may have lost entries that it"
                + " acknowledged, so its votes are restricted until it has caught up. Keep the"
                + " other members running.",
            config.directory(),
            peer,
            config.member());
      }
      suspectCommitIndex = context.getCommitIndex();
      restriction.setCatchUpTarget(VotingRestrictionAfterLogLoss.UNKNOWN_TARGET);
    }
    // The stored restriction replaces the evidence.
    raise(config.member(), remembered);
  }

  private void raise(String member, long mark) {
    marks.raise(member, mark, membership.memberList()::contains);
  }
}
