package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the local HAProxy in step with one kind of overrides, in any Raft role. It turns to each
 * new process, and runs the {@link Subjects} on what is outdated. The caller must hold the
 * endpoint's lock.
 */
final class OverrideWriter {
  /** Deleting an old version of a large map keeps HAProxy silent for a while. */
  private static final Duration SOCKET_TIMEOUT = Duration.ofSeconds(10);

  private static final String RESTORED = "show ssyncd restored ";
  private static final String NO_FILE = "ssyncd-overrides missing";
  private static final int MAX_RESTORED_BYTES = 512 << 20;

  /** Runs in a pass, after the outdated keys are written. */
  interface Task<T, E extends Exception> {
    T run(Pass pass) throws IOException, InterruptedException, E;
  }

  final Ledger ledger;
  final OverrideFindings findings;

  private final MemberRuntime runtime;
  private final OverrideConfig config;
  private final ProposalChannel channel;
  private final ProposalSender sender;
  private final OutdatedKeys outdated;
  private final Supplier<Subjects> newSubjects;
  private final Map<Scope, Long> nextComparisonNanos = new HashMap<>();

  private Subjects subjects;

  /** The process that {@link #subjects} describes, and the one that it has replaced. */
  private String process = "";

  private String replacedProcess = "";

  /** Whether all overrides have been judged for that process. */
  private boolean complete;

  /** Whether the previous daemon has written that process, from a replica that may be newer. */
  private boolean writtenBeforeRestart;

  /** The scope of the command that HAProxy has, but the log may not have yet. */
  private @Nullable Scope frozen;

  private Set<String> balancers = Set.of();

  OverrideWriter(
      MemberRuntime runtime,
      OverrideConfig config,
      ProposalChannel channel,
      ProposalSender sender,
      OutdatedKeys outdated,
      Supplier<Subjects> newSubjects) {
    this.runtime = runtime;
    this.config = config;
    this.channel = channel;
    this.sender = sender;
    this.outdated = outdated;
    this.newSubjects = newSubjects;
    this.subjects = newSubjects.get();
    this.ledger = new Ledger(new StartFile(config.directory(), config.kind()));
    this.findings = new OverrideFindings(ledger);
  }

  /** Returns whether HAProxy has, or should have, any overrides. */
  boolean isInUse() {
    return channel.state().count(config.kind()) > 0 || !ledger.isEmpty() || subjects.needsTick();
  }

  /** Returns whether the process has all overrides that it accepts. */
  boolean hasWritten(Instant started) {
    return process.equals(started.toString()) && isComplete();
  }

  boolean isComplete() {
    return complete || writtenBeforeRestart;
  }

  boolean hasOutdatedKeys() {
    return outdated.hasAnyBut(frozen);
  }

  boolean isFrozen(Scope scope) {
    return scope.equals(frozen);
  }

  /** Writes the outdated keys to the serving process, and then runs the task. */
  <T, E extends Exception> T visit(Task<T, E> task) throws IOException, InterruptedException, E {
    try (AdminSocket socket = config.connect(runtime)) {
      AdminSocket.ProcessInfo info = socket.process();
      String started = info.started().toString();
      // Both processes of a reload accept connections to a TCP socket for a moment.
      if (info.stopping() || started.equals(replacedProcess)) {
        throw new IOException("HAProxy is stopping");
      }
      socket.expectLargeCommands(SOCKET_TIMEOUT);
      if (!started.equals(process)) {
        turnTo(socket, started);
      }
      Pass pass =
          new Pass(socket, info, ledger, channel, sender, runtime.currentTimeMillis(), !complete);
      if (channel.isCaughtUp() || (!writtenBeforeRestart && channel.loadLastKnownState())) {
        sync(pass);
      }
      return task.run(pass);
    } catch (IOException | RuntimeException e) {
      // An unfinished write leaves HAProxy's contents unknown.
      outdated.addAll();
      throw e;
    } finally {
      ledger.save();
    }
  }

  private void turnTo(AdminSocket socket, String started) throws IOException, InterruptedException {
    boolean known = started.equals(ledger.process());
    String report =
        Objects.requireNonNullElse(
            socket.dump(RESTORED + (known ? "none" : config.kind().word()), MAX_RESTORED_BYTES),
            "");
    boolean restored = report.startsWith(StartFile.HEADER);
    findings.onNewProcess(restored || (report.startsWith(NO_FILE) && (known || ledger.isEmpty())));
    if (!known) {
      ledger.turnTo(started);
      if (restored) {
        ledger.addRestored(report);
      }
    }
    replacedProcess = process;
    process = started;
    subjects = newSubjects.get();
    writtenBeforeRestart = known;
    complete = false;
    frozen = null;
    nextComparisonNanos.clear();
    outdated.addAll();
  }

  private void sync(Pass pass) throws IOException, InterruptedException {
    Map<Scope, Set<String>> due = outdated.drain(this::scopes, frozen);
    sync(pass, due);
    if (due.size() > 1 && !ledger.failures().isEmpty()) {
      // An entry of a crt-list can depend on a certificate in another scope, and vice versa.
      retryFailures();
      sync(pass, outdated.drain(this::scopes, frozen));
    }
    if (!complete) {
      ledger.forgetEarlierProcesses();
      complete = true;
    }
  }

  private void sync(Pass pass, Map<Scope, Set<String>> due)
      throws IOException, InterruptedException {
    for (Map.Entry<Scope, Set<String>> each : due.entrySet()) {
      subjects.sync(pass, each.getKey(), each.getValue().isEmpty() ? null : each.getValue());
    }
  }

  private Set<Scope> scopes() {
    Set<Scope> scopes = new TreeSet<>(ledger.scopes());
    channel.state().counts().keySet().stream()
        .filter(scope -> scope.kind() == config.kind())
        .forEach(scopes::add);
    return scopes;
  }

  /** Makes the next visit repeat the failed writes, and the reports that may be outdated. */
  void retryFailures() {
    ledger
        .failures()
        .forEach((scope, its) -> its.keySet().forEach(key -> outdated.add(scope, key)));
    if (!balancers.equals(channel.balancers())) {
      balancers = channel.balancers();
      outdated.addAll();
    }
  }

  /** Runs the comparisons that are due, and returns the time until the next one. */
  Duration compare(Pass pass, Duration atMost) throws IOException, InterruptedException {
    if (!complete || !(channel.isCaughtUp() || channel.hasWholeReplica())) {
      return atMost;
    }
    ledger.compactIfWasteful();
    subjects.onTick(pass);
    Set<Scope> scopes = scopes();
    nextComparisonNanos.keySet().retainAll(scopes);
    long now = runtime.nanoTime();
    long waitNanos = atMost.toNanos();
    for (Scope scope : scopes) {
      long dueNanos = nextComparisonNanos.getOrDefault(scope, now);
      if (dueNanos - now <= 0 && !isFrozen(scope)) {
        Subjects.Comparison result = subjects.compare(pass, scope);
        findings.onCompared(scope, result.contradicted());
        dueNanos = now + result.interval().toNanos();
        nextComparisonNanos.put(scope, dueNanos);
      }
      waitNanos = dueNanos - now > 0 ? Math.min(waitNanos, dueNanos - now) : waitNanos;
    }
    return Duration.ofNanos(waitNanos);
  }

  /** Runs a command in HAProxy. If the change has records, {@link #thaw} must follow. */
  Change run(Pass pass, CliCall call)
      throws IOException, InterruptedException, RefusedCommandException {
    Change change =
        new Change(call, subjects.scopeOf(pass, call.command()), runtime.random().nextLong() | 1);
    subjects.run(pass, change);
    frozen = change.records.isEmpty() ? null : change.scope;
    return change;
  }

  /** Lets the log decide again, which undoes a change that is not committed. */
  void thaw(Change change) {
    frozen = null;
    change.records.forEach(record -> outdated.add(record.recordKey()));
  }
}
