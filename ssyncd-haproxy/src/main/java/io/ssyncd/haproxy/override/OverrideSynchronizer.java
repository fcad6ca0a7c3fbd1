package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one kind of overrides in step between the local HAProxy and the replica, in any Raft role.
 * Each {@link #poll} reads operators' changes, proposes them, and writes what applies. Confined to
 * the endpoint's thread.
 *
 * <p>A map entry stays on its balancer if it has a line break or more than 7,000 bytes, if the
 * duplicates of its key have more than about 12,000 bytes, or if two new duplicates of a pattern
 * have values that differ only after their first word.
 */
final class OverrideSynchronizer implements AutoCloseable {
  /** Beyond this, periodic reads stop. Further changes then wait in HAProxy. */
  static final int MAX_PENDING = 1_000_000;

  /** Deleting an old version of a large map keeps HAProxy silent for a while. */
  private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(10);

  /** A reload or an election is no fault unless it lasts this long. */
  static final Duration GRACE = Duration.ofSeconds(3);

  /** Each write is read back, which can reveal further changes. */
  private static final int MAX_WRITES_PER_POLL = 4;

  private static final Logger log = LoggerFactory.getLogger(OverrideSynchronizer.class);

  /**
   * The result of a poll.
   *
   * @param applied the start time of the process if it has all overrides that it accepts, or null
   * @param failed the scopes with overrides that this balancer lacks
   * @param size the number of servers or map entries
   */
  record Status(
      boolean connected,
      @Nullable Instant applied,
      Set<Scope> failed,
      int pending,
      long changes,
      int size,
      Findings findings) {}

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final ProposalChannel channel;
  private final ProposalSender sender;
  private final WatchedProcess watched;
  private final StateSaver saver;
  private final OverrideReporter reporter;
  private final OverrideLedger ledger;
  private final OutdatedKeys outdatedKeys;
  private final Runnable requestPoll;
  private final Consumer<Instant> onApplied;

  /**
   * Stays open between polls, so that a process that a reload has replaced can be read once more.
   */
  private @Nullable AdminSocket socket;

  /** What all overrides were last evaluated against. */
  private record Basis(int stateVersion, boolean caughtUp, Set<String> balancers) {}

  private @Nullable Basis basis;

  private long polledMs;

  /**
   * @param outdatedKeys must receive each key that changes in the replica
   * @param requestPoll called on any thread; must not block
   * @param onApplied receives the start time of a process that a poll has written; must not block
   */
  OverrideSynchronizer(
      MemberRuntime runtime,
      OverrideConfig config,
      ProposalChannel channel,
      OutdatedKeys outdatedKeys,
      Runnable requestPoll,
      Consumer<Instant> onApplied) {
    this.runtime = runtime;
    this.outdatedKeys = outdatedKeys;
    this.requestPoll = requestPoll;
    this.onApplied = onApplied;
    this.config = config;
    this.channel = channel;
    sender = new ProposalSender(runtime, config.kind(), channel, requestPoll);
    ledger = new OverrideLedger(config.kind(), channel.member(), outdatedKeys);
    watched = new WatchedProcess(runtime, config, channel.member());
    saver = new StateSaver(config, ledger, watched);
    reporter = new OverrideReporter(runtime, config, channel, ledger, sender);
    saver.load();
  }

  /**
   * Runs one cycle.
   *
   * @param readAll whether to also read the maps that are not due
   */
  Status poll(boolean readAll) throws InterruptedException {
    boolean applied = false;
    try {
      AdminSocket.ProcessInfo process = connect();
      long startedMs = config.clock().millis() - process.uptime().toMillis();
      AdminSocket haproxy = Objects.requireNonNull(socket);
      boolean mayWrite =
          channel.isCaughtUp() || (!watched.writtenBeforeRestart && channel.loadLastKnownState());
      if (readAll || !watched.written || ledger.pendingCount() < MAX_PENDING) {
        Set<Scope> urgent =
            watched.written ? Set.of() : ledger.scopesWithOverrides(channel.state());
        read(haproxy, process, scope -> readAll || urgent.contains(scope));
      }
      propose();
      applied = mayWrite ? apply(haproxy, process, startedMs) : watched.writtenBeforeRestart;
      reporter.onConnected();
      polledMs = config.clock().millis();
    } catch (IOException e) {
      onFailure(e.getMessage());
    } catch (RuntimeException e) {
      String text = "internal error; see the daemon's log";
      if (!text.equals(reporter.socketProblem())) {
        log.error("The replication of {} failed with an internal error.", config.kind().word(), e);
      }
      onFailure(text);
    }
    propose();
    return reporter.describe(watched.state, applied ? watched.started : null, saver.problem());
  }

  private void onFailure(@Nullable String cause) {
    reporter.onSocketProblem(String.valueOf(cause));
    basis = null;
    disconnect();
  }

  /** Returns the serving process, after a last read of the one that it has replaced. */
  private AdminSocket.ProcessInfo connect() throws IOException, InterruptedException {
    AdminSocket previous = socket;
    if (previous != null) {
      try {
        AdminSocket.ProcessInfo process = previous.process();
        if (!process.stopping()) {
          return process;
        }
        watched.readAtReload = ServerStateFileFilter.isComparable(process);
        read(previous, process, scope -> true);
      } catch (IOException e) {
        log.debug("The connection to HAProxy's admin socket has ended: {}", e.toString());
      }
      disconnect();
    }
    AdminSocket opened = AdminSocket.open(runtime, config.connector(), config.adminSocket());
    socket = opened;
    opened.expectLargeCommands(SOCKET_TIMEOUT);
    AdminSocket.ProcessInfo process = opened.process();
    if (process.stopping()) {
      throw new IOException("HAProxy is stopping");
    }
    if (!process.started().equals(watched.started)) {
      watched.replaceWith(process);
      saver.onProcessReplaced();
      ledger.onProcessReplaced();
      // The first read skips the maps without overrides, so that they do not prolong the hold.
      requestPoll.run();
    }
    return process;
  }

  private void read(AdminSocket haproxy, AdminSocket.ProcessInfo process, Predicate<Scope> force)
      throws IOException, InterruptedException {
    long nowMs = config.clock().millis();
    long startedMs = watched.earliestChangeMs(process, nowMs);
    // After a hang, the changes to a replaced process must not defeat those to its successor.
    boolean late = process.stopping() && nowMs - polledMs > GRACE.toMillis();
    Consumer<RuntimeState.Change> onChange =
        change -> {
          ledger.add(
              late ? change.ofUnknownAge() : change,
              channel.state(),
              nowMs,
              late ? polledMs : startedMs);
          reporter.onChange();
          saver.markChanged();
        };
    if (watched.state.read(haproxy, process, force, onChange)) {
      saver.markChanged();
    }
  }

  /** Returns whether HAProxy has all overrides that it accepts. */
  private boolean apply(AdminSocket haproxy, AdminSocket.ProcessInfo process, long startedMs)
      throws IOException, InterruptedException {
    for (int writes = 0; writes < MAX_WRITES_PER_POLL; writes++) {
      Set<Scope> outdated = resolve(startedMs);
      if (outdated.isEmpty()) {
        saver.markChangedIf(!watched.written);
        watched.written = true;
        return true;
      }
      // An operator's change that has not been read yet must not be overwritten.
      read(haproxy, process, outdated::contains);
      if (!outdated.containsAll(resolve(startedMs))) {
        continue;
      }
      watched.state.planWrite();
      saver.markChanged();
      saver.save();
      watched.state.write(haproxy);
      if (watched.state.findOutdatedScopes().isEmpty()) {
        // Held clients need not wait for the save and the read-back.
        onApplied.accept(watched.started);
      }
      saver.markChanged();
      saver.save();
      read(haproxy, process, outdated::contains);
    }
    return watched.written;
  }

  /** Passes the overrides that apply to the process's state, and returns what must be written. */
  private Set<Scope> resolve(long startedMs) {
    Basis now = new Basis(watched.state.version(), channel.isCaughtUp(), channel.balancers());
    if (!now.equals(basis)) {
      basis = now;
      outdatedKeys.addAll();
    }
    saver.markChangedIf(ledger.resolve(channel.state(), watched.state, startedMs, now.balancers()));
    return watched.state.findOutdatedScopes();
  }

  private void propose() {
    saver.markChangedIf(
        sender.drainDecided(
            decided -> ledger.onDecided(decided, channel.state(), config.clock().millis())));
    // After a crash, a committed change that was not saved would be found again as a newer one.
    saver.save();
    if (channel.isCaughtUp() && sender.canSend()) {
      boolean atLimit = channel.state().count(config.kind()) >= NodeConfig.Limits.MAX_RECORDS;
      sender.send(ledger.listProposals(atLimit));
    }
  }

  /** Makes the next poll replace the state files, which can hold purged keys. */
  void requestCheckpoint() {
    saver.requestCheckpoint();
  }

  private void disconnect() {
    OwnFiles.closeQuietly(socket);
    socket = null;
  }

  @Override
  public void close() {
    sender.close();
    disconnect();
  }
}
