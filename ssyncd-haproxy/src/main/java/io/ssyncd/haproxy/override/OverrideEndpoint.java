package io.ssyncd.haproxy.override;

import io.ssyncd.node.Figure;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.ProposingEndpoint;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The source, the sink and the readiness check for one kind of overrides. One thread does all work
 * in HAProxy, because a write must never overlap the read that looks for operators' changes. The
 * node's writes wait for that thread. Thread-safe.
 */
public final class OverrideEndpoint implements ProposingEndpoint, SessionSource, SessionSink {
  /** The longest wait for a poll or a commit. The readiness check reports what takes longer. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(3);

  /** A log entry with this many overrides is probably one part of a larger change. */
  private static final int LARGE_BATCH = 100;

  private static final Logger log = LoggerFactory.getLogger(OverrideEndpoint.class);

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final OutdatedKeys outdatedKeys = new OutdatedKeys();
  private final ProposalArbiter arbiter = new ProposalArbiter();
  private final PollScheduler polls;
  private final BalancerSurvey survey;
  private volatile @Nullable ProposalChannel channel;
  private volatile MemberRuntime.@Nullable Worker thread;

  OverrideEndpoint(MemberRuntime runtime, OverrideConfig config) {
    this.runtime = runtime;
    this.polls = new PollScheduler(runtime);
    this.config = config;
    survey = new BalancerSurvey(runtime, config, polls::hasOverrides);
  }

  public OverrideConfig config() {
    return config;
  }

  public BalancerSurvey survey() {
    return survey;
  }

  @Override
  public void setProposalChannel(ProposalChannel newChannel) {
    channel = newChannel;
    survey.setChannel(newChannel);
    thread = runtime.start("ssyncd-" + config.kind().word(), () -> run(newChannel));
  }

  private void run(ProposalChannel proposals) {
    try (OverrideSynchronizer synchronizer =
        new OverrideSynchronizer(
            runtime, config, proposals, outdatedKeys, polls::requestPoll, polls::onApplied)) {
      for (boolean last = false; !last; ) {
        PollScheduler.Poll poll = polls.beginNext();
        last = poll.isLast();
        if (poll.followsPurge()) {
          synchronizer.requestCheckpoint();
        }
        polls.publish(synchronizer.poll(poll.readsAll()));
      }
    } catch (InterruptedException closing) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Waits until a new process has its overrides.
   *
   * @param started identifies the process
   * @return false if that takes too long
   */
  public boolean awaitApplied(Instant started) throws InterruptedException {
    long deadline = runtime.nanoTime() + MAX_WAIT.toNanos();
    return polls.awaitApplied(started, deadline);
  }

  @Override
  public boolean queuePendingChanges() throws InterruptedException {
    long deadline = runtime.nanoTime() + MAX_WAIT.toNanos();
    polls.pollUntilNothingIsPending(deadline);
    // A change that is still pending has been saved, and is proposed to the next leader.
    return true;
  }

  @Override
  public @Nullable Mutation decide(
      SessionRecord proposal, @Nullable SessionRecord held, TableView state) {
    return arbiter.decide(
        (OpaqueRecord) proposal,
        held,
        state,
        Objects.requireNonNull(channel).balancers(),
        runtime.currentTimeMillis());
  }

  @Override
  public void changed(List<Mutation> mutations) {
    int own = 0;
    for (Mutation mutation : mutations) {
      SessionKey key =
          mutation instanceof Mutation.Put put
              ? put.session().key()
              : mutation instanceof Mutation.Delete delete ? delete.key() : null;
      if (key instanceof OpaqueKey opaque && key.kind() == config.kind()) {
        outdatedKeys.add(opaque);
        own++;
      } else if (key == null && feed().covers(mutation.scope())) {
        outdatedKeys.addAll();
      }
    }
    if (mutations.isEmpty()) {
      outdatedKeys.addAll();
    }
    if (own > 0 || mutations.isEmpty()) {
      polls.onReplicaChanged(/* moreMayFollow= */ own >= LARGE_BATCH);
    }
  }

  /** Only an operator's write reports failures, because they must not hold up a promotion. */
  @Override
  public List<ScopeReport> write(WriteOrder order) throws InterruptedException {
    boolean byOperator = !order.isStandbySync() && !order.promotion();
    OverrideSynchronizer.Status result = polls.pollNow(runtime.nanoTime() + MAX_WAIT.toNanos());
    List<ScopeReport> reports = new ArrayList<>();
    for (Map.Entry<Scope, Integer> each : order.table().counts().entrySet()) {
      if (feed().covers(each.getKey()) && order.wants(each.getKey())) {
        ScopeReport.Tally tally = new ScopeReport.Tally(each.getKey());
        reports.add(
            (byOperator && !isApplied(each.getKey(), result)
                    ? tally.mismatched("see haproxy-overrides-unapplied")
                    : tally.unchanged(each.getValue()))
                .report());
      }
    }
    return reports;
  }

  private static boolean isApplied(Scope scope, OverrideSynchronizer.@Nullable Status result) {
    return result != null && result.applied() != null && !result.failed().contains(scope);
  }

  @Override
  public boolean isOver(ScopeReport report) {
    return isApplied(report.scope(), polls.status());
  }

  @Override
  public SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws InterruptedException {
    outdatedKeys.addAll();
    var unused = polls.pollNow(runtime.nanoTime() + MAX_WAIT.toNanos());
    return Collections.emptySortedMap();
  }

  @Override
  public void forgetDeleted(TableView table) throws InterruptedException {
    // The first poll removes the keys from HAProxy, and the second from the state files.
    var unused = polls.pollNow(runtime.nanoTime() + MAX_WAIT.toNanos());
    polls.onPurged();
  }

  @Override
  public Optional<Readiness> readiness(TableView table) {
    OverrideSynchronizer.Status now = polls.status();
    MemberRuntime.Worker polling = thread;
    if (polling != null && polling.ended().isDone()) {
      return Optional.of(Readiness.notReady("the polling of HAProxy has failed; see the log"));
    }
    return Optional.of(
        now == null
            ? Readiness.catchingUp("ssyncd is reading HAProxy's run-time changes", 0, Duration.ZERO)
            : now.findings().readiness());
  }

  @Override
  public List<Warning> warnings() {
    OverrideSynchronizer.Status now = polls.status();
    return now == null ? List.of() : now.findings().warnings();
  }

  @Override
  public SourceStatus status() {
    OverrideSynchronizer.Status now = polls.status();
    return new SourceStatus(
        now != null && now.connected(), now == null ? 0 : now.changes(), 0, List.of());
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    OverrideSynchronizer.Status now = polls.status();
    List<NodeStatus.QueueStatus> queues = new ArrayList<>();
    queues.add(
        new NodeStatus.QueueStatus(
            "proposals " + config.kind().word(),
            now == null ? 0 : now.pending(),
            OverrideSynchronizer.MAX_PENDING,
            0));
    survey.queue().ifPresent(queues::add);
    return queues;
  }

  @Override
  public List<Figure> figures() {
    OverrideSynchronizer.Status now = polls.status();
    return config.descriptor().figures(now == null ? 0 : now.size());
  }

  @Override
  public boolean isSecret(SessionKey key) {
    return config.kind().hasSecretContents();
  }

  @Override
  public Feed feed() {
    return new Feed(config.kind(), Feed.ALL_TABLES);
  }

  @Override
  public SessionSource source() {
    return this;
  }

  @Override
  public SessionSink sink() {
    return this;
  }

  @Override
  public void setPeers(PeerEndpoints peers) {
    survey.setPeers(peers);
  }

  @Override
  public byte[] respond(String member, byte[] request) {
    return new byte[0];
  }

  @Override
  public CompletableFuture<byte[]> respondAsync(String member, byte[] request) {
    return survey.respond(request);
  }

  @Override
  public void start(Intake intake) {
    // The leader proposes its changes like every other member.
  }

  @Override
  public void stop() {
    // Polling continues in every Raft role.
  }

  @Override
  public void resync() {
    polls.requestPoll();
  }

  /**
   * Polls once more, and waits for that, so that a reopened endpoint finds the current state file.
   */
  @Override
  public void close() {
    survey.close();
    polls.close();
    MemberRuntime.Worker polling = thread;
    if (polling != null) {
      try {
        awaitEnd(polling);
        polling.interrupt();
        awaitEnd(polling);
      } catch (InterruptedException e) {
        polling.interrupt();
        Thread.currentThread().interrupt();
      }
    }
  }

  private void awaitEnd(MemberRuntime.Worker polling) throws InterruptedException {
    try {
      runtime.await(polling.ended(), MAX_WAIT);
    } catch (ExecutionException | TimeoutException e) {
      log.debug("The last poll of {} has not ended in time.", config.kind().word(), e);
    }
  }
}
