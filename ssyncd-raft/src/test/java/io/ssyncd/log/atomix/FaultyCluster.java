package io.ssyncd.log.atomix;

import io.ssyncd.log.Committed;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.Role;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.LogOracle.Incarnation;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.disk.VoteLedger;
import io.ssyncd.table.state.SessionTable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A cluster in this JVM with real state machines, files and connections, into which a test injects
 * network and disk faults. Everything the members do is reported to the {@link LogOracle}. Not
 * thread-safe.
 */
final class FaultyCluster implements AutoCloseable {
  private static final AtomixTuning TUNING =
      new AtomixTuning(
          AtomixTuning.MIN_SEGMENT_BYTES,
          2L * AtomixTuning.MIN_SEGMENT_BYTES,
          Duration.ofMillis(1500),
          AtomixTuning.defaults().sessionTimeout(),
          Duration.ofSeconds(20),
          Duration.ofMillis(100),
          1);
  private static final Duration ELECTION = Duration.ofMillis(150);
  private static final Duration HEARTBEAT = Duration.ofMillis(30);

  final FaultyNetwork network = new FaultyNetwork();
  final AtomicInteger inFlight = new AtomicInteger();
  private final Path directory;
  private final LogOracle oracle;
  private final Consumer<String> trace;
  private final SortedMap<String, LogConfig.MemberAddress> addresses = new TreeMap<>();
  private final Map<String, RunningMember> running = new TreeMap<>();

  /** A running cluster member, with its log and simulated disk. */
  record RunningMember(String name, Incarnation incarnation, AtomixLog log, PowerLossDisk disk) {
    boolean isLeaderWithQuorum() {
      LogStatus status = log.status();
      return status.role() == Role.LEADER && status.quorum();
    }
  }

  FaultyCluster(Path directory, int members, LogOracle oracle, Consumer<String> trace) {
    this.directory = directory;
    this.oracle = oracle;
    this.trace = trace;
    LoopbackNetwork loopback = LoopbackNetwork.findUnused();
    for (int i = 1; i <= members; i++) {
      addresses.put(
          "m" + i, new LogConfig.MemberAddress(loopback.address(i), LoopbackNetwork.PORT, false));
    }
  }

  List<String> names() {
    return List.copyOf(addresses.keySet());
  }

  List<RunningMember> running() {
    return List.copyOf(running.values());
  }

  /** Returns the named member, or null if it is not running. */
  @Nullable RunningMember running(String name) {
    return running.get(name);
  }

  boolean areAllRunning() {
    return running.size() == addresses.size();
  }

  /** Returns the leader that currently has a quorum, or null if there is none. */
  @Nullable RunningMember leader() {
    return running.values().stream()
        .filter(RunningMember::isLeaderWithQuorum)
        .findFirst()
        .orElse(null);
  }

  private Path dataDirectory(String name) {
    return directory.resolve(name);
  }

  void start(String name) {
    Path home = dataDirectory(name);
    PowerLossDisk disk = new PowerLossDisk(home);
    AtomixLog log =
        new AtomixLog(
            new LogConfig(name, home, "random", addresses, ELECTION, HEARTBEAT, Durability.FSYNC)
                .withPlainText(),
            TUNING,
            network,
            disk);
    Incarnation incarnation = new Incarnation(name);
    network.reconnect(name);
    try {
      log.start(new ObservedStateMachine(incarnation), new OracleListener(incarnation));
      // Followers may infer the commits of all leaders but one, so that a run covers both ways.
      log.setAnnounceEveryCommit(!name.equals("m3"));
      running.put(name, new RunningMember(name, incarnation, log, disk));
    } catch (LogRefusedException e) {
      oracle.recordViolation(name + " does not start: " + e);
    }
  }

  /** Stops the member abruptly, as {@code kill -9} would. */
  void kill(RunningMember member) {
    oracle.onMemberStopped(member.incarnation);
    network.disconnect(member.name);
    running.remove(member.name);
    member.log.abort();
    readVotes(member.name);
  }

  void close(RunningMember member) {
    running.remove(member.name);
    member.log.close();
    oracle.onMemberStopped(member.incarnation);
    readVotes(member.name);
  }

  /**
   * Kills the member and discards a random part of its unsynced writes. Returns false and leaves
   * the member running if its disk was not tracking syncs.
   */
  boolean losePower(RunningMember member, long seed) throws IOException {
    network.disconnect(member.name);
    oracle.onMemberStopped(member.incarnation);
    if (!member.disk.cutPower()) {
      oracle.onMemberStarted(member.incarnation);
      network.reconnect(member.name);
      return false;
    }
    kill(member);
    member.disk.restoreAfterPowerLoss(new Random(seed));
    return true;
  }

  /**
   * Deletes the data directory of a stopped member. The oracle then allows the member to vote again
   * in terms in which it already voted.
   */
  void wipe(String name) throws IOException {
    oracle.forgetVotes(name);
    PowerLossDisk.delete(dataDirectory(name));
  }

  /** Returns the term of the last vote that the member stored on disk. */
  long lastVoteTerm(String name) {
    try (VoteLedger ledger = VoteLedger.open(dataDirectory(name))) {
      return ledger.term();
    } catch (IOException | LogRefusedException e) {
      throw new IllegalStateException(e);
    }
  }

  private void readVotes(String name) {
    try (VoteLedger ledger = VoteLedger.open(dataDirectory(name))) {
      long term = ledger.term();
      String candidate = ledger.votedFor(term);
      oracle.onVote(name, term, candidate == null ? "" : candidate);
    } catch (IOException | LogRefusedException e) {
      oracle.recordViolation("the votes of " + name + " cannot be read: " + e);
    }
  }

  /**
   * Reports each running member's indexes, term and vote to the oracle, which checks the Raft
   * invariants.
   */
  void reportStatusToOracle() {
    for (RunningMember member : running.values()) {
      LogStatus status = member.log.status();
      oracle.onStatus(
          member.incarnation, status.appliedIndex(), status.commitIndex(), status.term());
      readVotes(member.name);
    }
  }

  /**
   * Proposes an entry. If the entry is acknowledged, reports it to the oracle and then calls {@code
   * then}.
   */
  void propose(RunningMember member, byte[] bytes, Consumer<Committed> onCommitted) {
    inFlight.incrementAndGet();
    var unused =
        member
            .log
            .propose(bytes)
            .whenComplete(
                (done, error) -> {
                  inFlight.decrementAndGet();
                  if (error == null) {
                    oracle.onAcknowledged(member.name, done.index(), bytes, done.outcome());
                    onCommitted.accept(done);
                  } else {
                    checkRefusal(member, error);
                  }
                });
  }

  CompletableFuture<Long> barrier(RunningMember member) {
    long known = oracle.lastAcknowledgedIndex();
    return member
        .log
        .barrier()
        .whenComplete(
            (index, error) -> {
              if (error == null) {
                oracle.onBarrierCompleted(member.incarnation, index, known);
              } else {
                checkRefusal(member, error);
              }
            });
  }

  private void checkRefusal(RunningMember member, Throwable error) {
    Throwable cause = error instanceof CompletionException ? error.getCause() : error;
    if (!(cause instanceof LogUnavailableException
        || cause instanceof RejectedExecutionException)) {
      oracle.recordViolation(member.name + " refuses with " + cause);
    }
  }

  /** Returns one line of status per member, for failure messages. */
  List<String> describeMembers() {
    List<String> lines = new ArrayList<>();
    for (String name : names()) {
      RunningMember member = running.get(name);
      lines.add(
          member == null
              ? name + " is down"
              : name
                  + " "
                  + member.log.status()
                  + " applied "
                  + oracle.lastAppliedIndex(member.incarnation)
                  + " "
                  + member.log.counters());
    }
    return lines;
  }

  @Override
  public void close() {
    List<CompletableFuture<Void>> closing =
        running().stream()
            .map(
                member -> {
                  oracle.onMemberStopped(member.incarnation);
                  return CompletableFuture.runAsync(member.log::abort);
                })
            .toList();
    closing.forEach(CompletableFuture::join);
    running.clear();
  }

  /**
   * Wraps a real {@link SessionTable} and reports each applied entry and loaded snapshot to the
   * oracle.
   */
  private final class ObservedStateMachine implements StateMachine {
    private final SessionTable table = new SessionTable();
    private final Incarnation incarnation;

    ObservedStateMachine(Incarnation incarnation) {
      this.incarnation = incarnation;
    }

    @Override
    public Outcome apply(long index, byte[] entry) {
      Outcome outcome = table.apply(index, entry);
      oracle.onEntryApplied(incarnation, index, entry, outcome, table.digest());
      return outcome;
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      table.writeSnapshot(to);
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      table.readSnapshot(from);
      trace.accept(incarnation.member + " has read a snapshot at " + table.appliedIndex());
      oracle.onSnapshotLoaded(incarnation, table.appliedIndex(), table.digest());
    }
  }

  private final class OracleListener implements LogListener {
    private final Incarnation incarnation;

    OracleListener(Incarnation incarnation) {
      this.incarnation = incarnation;
    }

    @Override
    public void roleChanged(Role role, long term) {
      trace.accept(incarnation.member + " is " + role + " in term " + term);
      if (role == Role.LEADER) {
        oracle.onBecameLeader(incarnation, term);
      }
    }

    @Override
    public void leaderChanged(@Nullable String leader, long term) {
      if (leader != null) {
        oracle.onLeaderReported(incarnation, leader, term);
      }
    }

    @Override
    public void halted(String reason) {
      oracle.onHalted(incarnation, reason);
    }
  }
}
