package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliResponse;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.log.io.FieldReader;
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
import io.ssyncd.source.readiness.Findings;
import io.ssyncd.table.TableView;
import java.io.IOException;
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

/** The sink and the readiness check for one kind of overrides, and its commands. Thread-safe. */
public final class OverrideEndpoint implements ProposingEndpoint, SessionSource, SessionSink {
  /** socat stops reading 500 ms after the end of its input. */
  public static final Duration SLOW_COMMIT = Duration.ofMillis(400);

  /** The longest wait for a write. The readiness check reports what takes longer. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(3);

  private static final Logger log = LoggerFactory.getLogger(OverrideEndpoint.class);

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final ProposalArbiter arbiter = new ProposalArbiter();
  private final BalancerSurvey survey;
  private final CertificateStore certificates;
  private volatile @Nullable PeerEndpoints peers;
  private volatile @Nullable ProposalChannel channel;
  private volatile @Nullable OverrideWorker worker;
  private volatile MemberRuntime.@Nullable Worker thread;

  OverrideEndpoint(MemberRuntime runtime, OverrideConfig config) {
    this.runtime = runtime;
    this.config = config;
    this.survey = new BalancerSurvey(runtime, config, this::awaitApplied);
    this.certificates =
        new CertificateStore(runtime, config.directory(), () -> Objects.requireNonNull(peers));
  }

  /** Returns this member's open endpoint of a kind. */
  public static Optional<OverrideEndpoint> find(PeerEndpoints peers, OverrideKind kind) {
    return peers.localEndpoints().stream()
        .filter(OverrideEndpoint.class::isInstance)
        .map(OverrideEndpoint.class::cast)
        .filter(each -> each.config.descriptor() == kind)
        .findFirst();
  }

  public BalancerSurvey survey() {
    return survey;
  }

  @Override
  public void setPeers(PeerEndpoints newPeers) {
    peers = newPeers;
    survey.setPeers(newPeers);
    startIfConnected();
  }

  @Override
  public void setProposalChannel(ProposalChannel newChannel) {
    channel = newChannel;
    survey.setChannel(newChannel);
    startIfConnected();
  }

  private void startIfConnected() {
    ProposalChannel proposals = channel;
    if (proposals != null && peers != null) {
      OverrideWorker started = new OverrideWorker(runtime, config, proposals, this::newSubjects);
      worker = started;
      thread = runtime.start("ssyncd-" + config.kind().word(), started::run);
    }
  }

  private Subjects newSubjects() {
    return switch (config.descriptor()) {
      case SERVERS -> new ServerWriter(config.perHostAddresses());
      case MAPS -> new MapWriter();
      case CERTIFICATES -> new CertificateWriter(certificates);
    };
  }

  /** The rest of a command, during which the next one may run. */
  public interface Outcome {
    /** Waits for the other balancers. */
    CliResponse await() throws InterruptedException;
  }

  /**
   * Runs a command in the local HAProxy, and commits its result. Run one command at a time.
   *
   * @param onSlowCommit called at least once if the commit takes longer than {@link #SLOW_COMMIT}
   * @throws IOException if the local HAProxy has failed, so that nothing was committed
   */
  public Outcome execute(CliCall call, Runnable onSlowCommit)
      throws IOException, InterruptedException, RefusedCommandException {
    OverrideWorker current = worker;
    if (current == null) {
      throw new RefusedCommandException("the daemon is starting");
    }
    return new CommandRunner(
            runtime,
            config.kind(),
            Objects.requireNonNull(channel),
            Objects.requireNonNull(peers),
            current)
        .execute(call, onSlowCommit);
  }

  /**
   * Gives a process its overrides.
   *
   * @param started identifies the process, or is null for the serving one
   * @return false if that fails or takes too long
   */
  public boolean awaitApplied(@Nullable Instant started) throws InterruptedException {
    OverrideWorker current = worker;
    return current != null && current.sync(started, MAX_WAIT);
  }

  /** Writes a new process without waiting for the next tick. Never blocks. */
  @Override
  public void resync() {
    OverrideWorker current = worker;
    if (current != null) {
      current.outdated.addAll();
      current.wakeUp();
    }
  }

  @Override
  public boolean needsHandoverPreparation() {
    return false;
  }

  @Override
  public @Nullable Mutation decide(
      SessionRecord proposal, @Nullable SessionRecord held, TableView state) {
    return arbiter.decide(
        (OpaqueRecord) proposal,
        held,
        state,
        Objects.requireNonNull(channel)::balancers,
        runtime.currentTimeMillis());
  }

  @Override
  public void changed(List<Mutation> mutations) {
    OverrideWorker current = worker;
    boolean all = mutations.isEmpty();
    boolean any = false;
    for (Mutation mutation : mutations) {
      SessionKey key =
          mutation instanceof Mutation.Put put
              ? put.session().key()
              : mutation instanceof Mutation.Delete delete ? delete.key() : null;
      if (current != null && key instanceof OpaqueKey opaque && key.kind() == config.kind()) {
        current.outdated.add(opaque);
        any = true;
      }
      all |= key == null && feed().covers(mutation.scope());
    }
    if (all) {
      resync();
    } else if (any && current != null) {
      current.wakeUp();
    }
  }

  /** Only an operator's write waits and reports failures, which must not hold up a promotion. */
  @Override
  public List<ScopeReport> write(WriteOrder order) throws InterruptedException {
    boolean byOperator = !order.isStandbySync() && !order.promotion();
    boolean written = order.isStandbySync() || awaitApplied(null);
    List<ScopeReport> reports = new ArrayList<>();
    for (Map.Entry<Scope, Integer> each : order.table().counts().entrySet()) {
      if (feed().covers(each.getKey()) && order.wants(each.getKey())) {
        ScopeReport.Tally tally = new ScopeReport.Tally(each.getKey());
        reports.add(
            (byOperator && !(written && isApplied(each.getKey()))
                    ? tally.mismatched("see haproxy-overrides-unapplied")
                    : tally.unchanged(each.getValue()))
                .report());
      }
    }
    return reports;
  }

  private OverrideWorker.Status current() {
    OverrideWorker current = worker;
    return current == null
        ? new OverrideWorker.Status(true, false, Set.of(), new Findings())
        : current.status();
  }

  private boolean isApplied(Scope scope) {
    OverrideWorker.Status now = current();
    return now.connected() && !now.failed().contains(scope);
  }

  @Override
  public boolean isOver(ScopeReport report) {
    return isApplied(report.scope());
  }

  @Override
  public SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws InterruptedException {
    resync();
    boolean unused = awaitApplied(null);
    return Collections.emptySortedMap();
  }

  @Override
  public void forgetDeleted(TableView table) throws InterruptedException {
    OverrideWorker current = worker;
    if (current != null) {
      boolean unused = current.sync(null, MAX_WAIT);
      current.compact();
    }
  }

  @Override
  public Optional<Readiness> readiness(TableView table) {
    OverrideWorker.Status now = current();
    MemberRuntime.Worker running = thread;
    if (running != null && running.ended().isDone()) {
      return Optional.of(Readiness.notReady("the writing of overrides has failed; see the log"));
    }
    return Optional.of(
        now.complete() || !now.connected()
            ? now.findings().readiness()
            : Readiness.catchingUp("ssyncd is writing HAProxy's overrides", 0, Duration.ZERO));
  }

  @Override
  public List<Warning> warnings() {
    return current().findings().warnings();
  }

  @Override
  public SourceStatus status() {
    return new SourceStatus(current().connected(), 0, 0, List.of());
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    return survey.queue().stream().toList();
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
  public byte[] respond(String member, byte[] request) {
    return new byte[0];
  }

  /** The response to a later release's type of request is empty. */
  @Override
  public CompletableFuture<byte[]> respondAsync(String member, byte[] request) {
    FieldReader from = new FieldReader("the request", request);
    OverrideWorker current = worker;
    int type = current != null && from.hasRemaining() ? from.readU8() : 0;
    if (current != null && type == ApplyRequests.REQUEST_TYPE) {
      CompletableFuture<byte[]> response = current.requests.add(from);
      current.wakeUp();
      return response;
    }
    return switch (type) {
      case BalancerSurvey.REQUEST_TYPE -> survey.respond(from);
      case CertificateStore.REQUEST_TYPE -> certificates.respond(member, from);
      default -> CompletableFuture.completedFuture(new byte[0]);
    };
  }

  @Override
  public void start(Intake intake) {
    // Overrides come from commands, which every member proposes itself.
  }

  @Override
  public void stop() {
    // Writing continues in every Raft role.
  }

  /** Waits for the last write, so that a reopened endpoint finds the current files. */
  @Override
  public void close() {
    survey.close();
    certificates.close();
    OverrideWorker current = worker;
    MemberRuntime.Worker running = thread;
    if (current != null && running != null) {
      current.close();
      try {
        runtime.await(running.ended(), MAX_WAIT);
      } catch (ExecutionException | TimeoutException e) {
        log.debug("The last write of {} has not ended in time.", config.kind().word(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
      running.interrupt();
    }
  }
}
