package io.ssyncd.haproxy.override;

import static io.ssyncd.haproxy.override.OverrideSynchronizer.GRACE;

import io.ssyncd.haproxy.override.OverrideSynchronizer.Status;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Turns the outcome of an {@link OverrideSynchronizer}'s poll into a status with warnings. Confined
 * to the endpoint's thread.
 */
final class OverrideReporter {
  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final ProposalChannel channel;
  private final OverrideLedger ledger;
  private final ProposalSender sender;
  private @Nullable String socketProblem;
  private long connectedNanos;
  private long replicatedNanos;
  private long changes;

  OverrideReporter(
      MemberRuntime runtime,
      OverrideConfig config,
      ProposalChannel channel,
      OverrideLedger ledger,
      ProposalSender sender) {
    this.runtime = runtime;
    this.config = config;
    this.channel = channel;
    this.ledger = ledger;
    this.sender = sender;
    this.connectedNanos = runtime.nanoTime();
    this.replicatedNanos = connectedNanos;
  }

  void onConnected() {
    socketProblem = null;
    connectedNanos = runtime.nanoTime();
  }

  void onSocketProblem(String cause) {
    socketProblem = cause;
  }

  @Nullable String socketProblem() {
    return socketProblem;
  }

  /** Counts an operator's change. */
  void onChange() {
    changes++;
  }

  /**
   * @param applied the start time of the process if it has all overrides that it accepts, or null
   * @param saveProblem why the state files cannot be saved, or null
   */
  Status describe(RuntimeState state, @Nullable Instant applied, @Nullable String saveProblem) {
    long now = runtime.nanoTime();
    Findings found = new Findings();
    Set<Scope> failed = new TreeSet<>(state.failedScopes());
    boolean connected = socketProblem == null || now - connectedNanos < GRACE.toNanos();
    if (!connected) {
      found.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED,
          "ssyncd cannot use HAProxy's admin socket (%s), so %s has no effect on this balancer."
              .formatted(socketProblem, config.settingName()),
          // Without overrides, the leader's clients miss nothing, so the VIP stays.
          channel.isLeader() && channel.state().count(config.kind()) == 0
              ? Readiness.READY
              : Readiness.notReady("HAProxy's admin socket is not usable"));
    } else if (socketProblem == null) {
      state.report(found);
      describeUnapplied(state, failed, found);
    }
    describeUnreplicated(now, saveProblem, found);
    return new Status(
        connected, applied, failed, ledger.pendingCount(), changes, state.size(), found);
  }

  private void describeUnapplied(RuntimeState state, Set<Scope> failed, Findings to) {
    if (!failed.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED,
          "This HAProxy did not accept all run-time changes to %s. Its configuration probably differs from that of the balancer on which they were made."
              .formatted(names(failed)),
          Readiness.notReady("HAProxy did not accept a run-time change"));
    }
    List<Scope> lacking =
        channel.state().counts().keySet().stream()
            .filter(scope -> scope.kind() == config.kind() && state.lacks(scope))
            .toList();
    if (!lacking.isEmpty()) {
      failed.addAll(lacking);
      // The leader is the reference, so that a rollout does not move leadership.
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNAPPLIED,
          "The run-time changes to %s do not apply on this balancer. Either %s does not select it, or HAProxy has not loaded it. If that is intended, run ssyncdctl overrides reset."
              .formatted(names(lacking), config.settingName()),
          channel.isLeader()
              ? Readiness.READY
              : Readiness.notReady("run-time changes do not apply on this balancer"));
    }
    List<Scope> replaced =
        ledger.supersededScopes().stream().filter(scope -> !state.lacks(scope)).toList();
    if (!replaced.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_SUPERSEDED,
          "Some run-time changes to %s do not apply on this balancer, because it has loaded other values since, or because the server was replaced or has another address here."
              .formatted(names(replaced)),
          Readiness.READY);
    }
  }

  private void describeUnreplicated(long nowNanos, @Nullable String saveProblem, Findings to) {
    if (ledger.pendingCount() == 0) {
      replicatedNanos = nowNanos;
    } else if (nowNanos - Math.max(replicatedNanos, sender.progressNanos()) >= GRACE.toNanos()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNREPLICATED,
          "Run-time changes are in force on this balancer only (pending: %d). If there is a quorum, check that the leader sets %s, and that the record limit is not reached."
              .formatted(ledger.pendingCount(), config.settingName()),
          Readiness.catchingUp(
              "the other balancers have not received this one's run-time changes",
              0,
              Duration.ZERO));
    }
    Set<Scope> localOnly = ledger.localOnlyScopes();
    if (!localOnly.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNREPLICATED,
          "Some run-time entries of %s exist on this balancer only, until HAProxy reloads. They have a line break, exceed %d bytes, or have a key whose end cannot be determined."
              .formatted(names(localOnly), MapCommands.MAX_ENTRY_BYTES),
          Readiness.READY);
    }
    if (saveProblem != null) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNREPLICATED,
          "The state file in %s cannot be saved (%s). A restart of ssyncd could lose or repeat run-time changes."
              .formatted(config.directory(), saveProblem),
          Readiness.READY);
    }
  }

  private static String names(Collection<Scope> scopes) {
    return Findings.list(scopes.stream().map(Scope::name).toList());
  }
}
