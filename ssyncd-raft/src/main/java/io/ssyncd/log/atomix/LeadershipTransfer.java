package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Role;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Initiates a leadership transfer. In Atomix, the successor asks the leader to step down and then
 * stands for election, so the request goes to the successor.
 */
final class LeadershipTransfer {
  private static final Logger log = LoggerFactory.getLogger(LeadershipTransfer.class);

  /** The default ranking of successors, which prefers the alphabetically first name. */
  static final Comparator<LogMember> BY_NAME =
      Comparator.comparing(LogMember::name, Comparator.reverseOrder());

  private static final Duration POLL = Duration.ofMillis(10);

  private final LogConfig config;
  private final Member member;

  LeadershipTransfer(LogConfig config, Member member) {
    this.config = config;
    this.member = member;
  }

  /**
   * Transfers leadership to the named member. Completes when that member is the leader, or fails
   * with {@link LogUnavailableException} after the timeout.
   */
  CompletableFuture<Void> to(String heir, Duration timeout) {
    if (heir.equals(member.embedding.view().leader())) {
      return CompletableFuture.completedFuture(null);
    }
    CompletableFuture<Void> asked =
        heir.equals(config.member())
            ? member.embedding.lead()
            : member.peers.askToLead(heir, timeout);
    CompletableFuture<Void> leads = new CompletableFuture<>();
    var unused =
        asked.whenComplete(
            (ok, error) -> {
              if (error != null) {
                leads.completeExceptionally(error);
              } else {
                awaitLeader(heir, leads);
              }
            });
    return leads
        .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
        .exceptionallyCompose(
            error ->
                CompletableFuture.failedFuture(
                    new LogUnavailableException(
                        heir + " did not become leader: " + why(error, timeout), error)));
  }

  /** Describes a failed transfer for operators, without exception class names where possible. */
  private static String why(Throwable error, Duration timeout) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    if (cause instanceof TimeoutException) {
      return "a quorum did not accept the new leader within " + timeout.toMillis() + " ms";
    }
    return cause.getMessage() == null ? cause.toString() : cause.getMessage();
  }

  private void awaitLeader(String heir, CompletableFuture<Void> leads) {
    if (heir.equals(member.embedding.view().leader())) {
      leads.complete(null);
    } else if (!leads.isDone() && !member.peersThread.isShutdown()) {
      var unused =
          member.peersThread.schedule(
              () -> awaitLeader(heir, leads), POLL.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /**
   * Returns the reachable voters that could succeed the given member, best first and witnesses
   * last. See {@link io.ssyncd.log.ReplicatedLog#preferHeirs}.
   */
  List<String> heirs(String of) {
    return member.members().stream()
        .filter(other -> !other.name().equals(of) && other.reachable() && other.voter())
        .sorted(
            Comparator.comparing(LogMember::witness)
                .thenComparing(member.merit().reversed())
                .thenComparing(LogMember::name))
        .map(LogMember::name)
        .toList();
  }

  /**
   * If this member is the leader, tries each reachable successor in turn until a transfer succeeds
   * or the timeout expires. Blocks meanwhile.
   */
  void handOver(Duration timeout) {
    if (member.embedding.view().role() != Role.LEADER) {
      return;
    }
    long end = System.nanoTime() + timeout.toNanos();
    for (String heir : heirs(config.member())) {
      Duration left = Duration.ofNanos(end - System.nanoTime());
      if (left.isNegative() || left.isZero() || tookOver(heir, left)) {
        return;
      }
    }
  }

  /**
   * Returns true if the caller should try no further successor, because the transfer succeeded or
   * the thread was interrupted.
   */
  private boolean tookOver(String heir, Duration timeout) {
    try {
      to(heir, timeout).get(timeout.toMillis() + POLL.toMillis(), TimeUnit.MILLISECONDS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    } catch (ExecutionException | TimeoutException e) {
      log.info("The leadership transfer to {} failed: {}.", heir, String.valueOf(e.getMessage()));
      return false;
    }
  }
}
