package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.CliResponse;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes a command from the local HAProxy through the log to the other balancers. The caller runs
 * one command at a time.
 */
final class CommandRunner {
  /** Covers a reload, during which no process may accept the command. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

  /** Covers an election. It counts from the last request that the leader has decided. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(5);

  /** socat stops reading 500 ms after the end of its input. */
  private static final Duration SLOW_COMMIT = Duration.ofMillis(400);

  private static final Duration APPLY_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration APPLY_TIME_PER_RECORD = Duration.ofMillis(20);
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  private static final Logger log = LoggerFactory.getLogger(CommandRunner.class);

  private final MemberRuntime runtime;
  private final Kind kind;
  private final ProposalChannel channel;
  private final PeerEndpoints peers;
  private final OverrideWorker worker;

  CommandRunner(
      MemberRuntime runtime,
      Kind kind,
      ProposalChannel channel,
      PeerEndpoints peers,
      OverrideWorker worker) {
    this.runtime = runtime;
    this.kind = kind;
    this.channel = channel;
    this.peers = peers;
    this.worker = worker;
  }

  /** See {@link OverrideEndpoint#execute}. */
  CliResponse execute(CliCall call, Runnable onSlowCommit)
      throws IOException, InterruptedException, RefusedCommandException {
    requireCommitsArePossible(call.command());
    Change change = worker.run(call, CONNECT_TIMEOUT);
    if (change.records.isEmpty()) {
      return CliResponse.of(change.response);
    }
    boolean committed;
    try {
      committed = commit(change, onSlowCommit);
    } finally {
      worker.thaw(change);
    }
    log.info(
        "User {} has sent \"{}\" for {}{}.",
        call.user(),
        call.command(),
        change.scope.name(),
        committed ? "" : ", but its outcome is unknown");
    if (!committed) {
      return new CliResponse(
          change.response,
          List.of(
              "The outcome is unknown, because no leader has confirmed the commit. The change will"
                  + " apply on all balancers or on none. Repeat the command."));
    }
    Duration timeout =
        APPLY_TIMEOUT.plus(APPLY_TIME_PER_RECORD.multipliedBy(change.records.size()));
    List<String> notes = new ArrayList<>();
    worker
        .requests
        .askOthers(peers, channel.state().appliedIndex(), change, timeout)
        .forEach(
            (member, reason) ->
                notes.add(
                    "The change is committed, but %s has not applied it yet: %s."
                        .formatted(member, reason)));
    return new CliResponse(change.response, notes);
  }

  private void requireCommitsArePossible(CliCommand command) throws RefusedCommandException {
    if (!peers.hasQuorum() || !channel.isCaughtUp()) {
      throw new RefusedCommandException("this member has no quorum, or has not caught up yet");
    }
    if (!channel.isUpgraded()) {
      throw new RefusedCommandException(
          "not all members have connected with release 2.0.0 or later yet");
    }
    if (command.word(0).equals("add")
        && channel.state().count(kind) >= NodeConfig.Limits.MAX_RECORDS) {
      throw new RefusedCommandException(
          "the cluster holds " + NodeConfig.Limits.MAX_RECORDS + " overrides of this kind");
    }
  }

  /** Returns false if the outcome is unknown. */
  private boolean commit(Change change, Runnable onSlow) throws InterruptedException {
    List<Proposal> rest =
        change.records.stream()
            .map(record -> new Proposal(Proposal.Type.COMMAND, channel.member(), record))
            .toList();
    long slowNanos = runtime.nanoTime() + SLOW_COMMIT.toNanos();
    long deadline = runtime.nanoTime() + COMMIT_TIMEOUT.toNanos();
    boolean slow = false;
    while (!rest.isEmpty() && deadline - runtime.nanoTime() > 0) {
      List<Proposal> request = ProposalSender.firstRequestOf(rest);
      CompletableFuture<Boolean> decided = worker.sender.send(request);
      if (!slow && !endsBefore(decided, slowNanos)) {
        slow = true;
        onSlow.run();
      }
      if (runtime.join(decided)) {
        rest = rest.subList(request.size(), rest.size());
        deadline = runtime.nanoTime() + COMMIT_TIMEOUT.toNanos();
      } else {
        runtime.sleep(RETRY_DELAY);
      }
    }
    return rest.isEmpty();
  }

  private boolean endsBefore(CompletableFuture<Boolean> future, long deadline)
      throws InterruptedException {
    try {
      var unused = runtime.await(future, Duration.ofNanos(deadline - runtime.nanoTime()));
      return deadline - runtime.nanoTime() > 0;
    } catch (ExecutionException | TimeoutException e) {
      return false;
    }
  }
}
