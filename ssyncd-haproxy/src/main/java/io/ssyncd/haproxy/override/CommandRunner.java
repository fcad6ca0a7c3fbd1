package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.CliResponse;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.log.collect.Lists;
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

  private static final Duration APPLY_TIMEOUT = Duration.ofSeconds(5);
  private static final Duration APPLY_TIME_PER_RECORD = Duration.ofMillis(20);
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  /** Covers the parts of the largest map, and the lines of a payload. */
  private static final int MAX_RECORDS_PER_COMMAND = 20_000;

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
  OverrideEndpoint.Outcome execute(CliCall call, Runnable onSlowCommit)
      throws IOException, InterruptedException, RefusedCommandException {
    requireCommitsArePossible(call.command());
    long slowNanos = runtime.nanoTime() + OverrideEndpoint.SLOW_COMMIT.toNanos();
    Change change =
        worker.run(
            call,
            CONNECT_TIMEOUT,
            () -> {
              if (slowNanos - runtime.nanoTime() <= 0) {
                onSlowCommit.run();
              }
            });
    if (change.records.isEmpty()) {
      return () -> CliResponse.of(change.response);
    }
    boolean committed = false;
    try {
      committed = commit(change, slowNanos, onSlowCommit);
    } finally {
      worker.thaw(change);
      if (!committed) {
        worker.wakeUp();
      }
    }
    log.info(
        "User {} has sent \"{}\" for {}{}.",
        call.user(),
        call.command(),
        change.scope.name(),
        committed ? "" : ", but its outcome is unknown");
    if (!committed) {
      return () ->
          new CliResponse(
              change.response,
              List.of(
                  "The outcome is unknown, because no leader has confirmed the commit. Repeat the"
                      + " command."));
    }
    long index = channel.state().appliedIndex();
    return () -> {
      try {
        return new CliResponse(change.response, awaitOthers(change, index));
      } finally {
        // The local HAProxy has the change, so only the reports to the leader remain.
        worker.wakeUp();
      }
    };
  }

  private List<String> awaitOthers(Change change, long index) throws InterruptedException {
    Duration timeout =
        APPLY_TIMEOUT.plus(APPLY_TIME_PER_RECORD.multipliedBy(change.records.size()));
    List<String> notes = new ArrayList<>();
    worker
        .requests
        .askOthers(peers, index, change, timeout)
        .forEach(
            (member, reason) ->
                notes.add(
                    "The change is committed, but %s has not applied it yet: %s."
                        .formatted(member, reason.replaceFirst("\\.$", ""))));
    return notes;
  }

  private void requireCommitsArePossible(CliCommand command) throws RefusedCommandException {
    if (!peers.hasQuorum() || !channel.isCaughtUp()) {
      throw new RefusedCommandException("this member has no quorum, or has not caught up yet");
    }
    if (!channel.isUpgraded()) {
      throw new RefusedCommandException(
          "not all members have connected with release 2.0.0 or later yet");
    }
    if ((command.word(0).equals("add") || command.word(0).equals("commit"))
        && channel.state().count(kind) > NodeConfig.Limits.MAX_RECORDS - MAX_RECORDS_PER_COMMAND) {
      throw new RefusedCommandException(
          "the overrides of this kind are close to their limit of "
              + NodeConfig.Limits.MAX_RECORDS);
    }
  }

  /** Returns false if the outcome is unknown. */
  private boolean commit(Change change, long slowNanos, Runnable onSlow)
      throws InterruptedException {
    List<Proposal> rest =
        Lists.map(change.records, record -> propose(Proposal.Type.COMMAND, record));
    long deadline = runtime.nanoTime() + COMMIT_TIMEOUT.toNanos();
    boolean repeats = false;
    while (!rest.isEmpty() && deadline - runtime.nanoTime() > 0) {
      List<Proposal> request = ProposalSender.firstRequestOf(rest);
      // The first attempt may have succeeded, so a repetition must yield to any later change.
      CompletableFuture<Boolean> decided =
          worker.sender.send(
              repeats
                  ? Lists.map(request, each -> propose(Proposal.Type.CHANGE, each.override()))
                  : request);
      if (!endsBefore(decided, slowNanos)) {
        onSlow.run();
      }
      if (!runtime.join(decided)) {
        repeats = true;
        runtime.sleep(RETRY_DELAY);
      } else if (repeats && !request.stream().allMatch(this::isInReplica)) {
        return false;
      } else {
        repeats = false;
        rest = rest.subList(request.size(), rest.size());
        deadline = runtime.nanoTime() + COMMIT_TIMEOUT.toNanos();
      }
    }
    return rest.isEmpty();
  }

  private Proposal propose(Proposal.Type type, OverrideRecord record) {
    return new Proposal(type, channel.member(), record);
  }

  private boolean isInReplica(Proposal proposal) {
    OverrideRecord held = OverrideRecord.of(channel.state().get(proposal.key()));
    return held != null && held.changeId() == proposal.override().changeId();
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
