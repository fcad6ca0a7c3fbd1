package io.ssyncd.log.atomix;

import io.ssyncd.log.Committed;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.atomix.FaultyCluster.RunningMember;
import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.RandomRecords;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the random steps of one seed against one cluster, and checks the {@link LogOracle} for
 * violations after each step.
 */
final class RandomFaultRun implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RandomFaultRun.class);
  private static final int MAX_TRACE_LINES = 120;
  private static final int MAX_REMEMBERED_PROPOSALS = 40;
  private static final int MAX_IN_FLIGHT = 100;

  private static final long ACKNOWLEDGEMENT_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

  /** After all faults are healed, every member must catch up within this time or the run fails. */
  private static final long CONVERGENCE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

  private static final byte[] GARBAGE = {EntryCodec.VERSION, 2, -1, 0, 0};

  private final LogOracle oracle = new LogOracle();
  private final FaultyCluster cluster;
  private final RandomRecords randomRecords;
  private final String replay;
  private final int members;
  private final long begun = System.nanoTime();
  private long longestConvergenceNanos;
  private final Deque<String> trace = new ArrayDeque<>();
  private final Deque<byte[]> proposed = new ArrayDeque<>();
  private final Map<String, IngestEpoch> epochs = new TreeMap<>();
  private final Map<RandomFaultStep.Action, Integer> counts =
      new EnumMap<>(RandomFaultStep.Action.class);

  /**
   * The epoch that a member last opened and its last batch sequence number. Another member may have
   * opened a newer epoch.
   */
  private static final class IngestEpoch {
    volatile long epoch;
    long sequence;
  }

  RandomFaultRun(Path directory, int members, RandomRecords randomRecords, String replay) {
    this.randomRecords = randomRecords;
    this.replay = replay;
    this.members = members;
    cluster = new FaultyCluster(directory, members, oracle, this::trace);
  }

  /**
   * Runs the given number of random steps, then heals all faults and waits for the members to
   * converge.
   */
  void run(int steps) throws IOException {
    cluster.names().forEach(cluster::start);
    for (int number = 1; number <= steps; number++) {
      RandomFaultStep step = RandomFaultStep.pickRandom(number, members, randomRecords);
      trace(step.toString());
      execute(step);
      counts.merge(step.action(), 1, Integer::sum);
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(step.pauseMillis()));
      cluster.reportStatusToOracle();
      assertNoViolation(number);
    }
    healAndAwaitConvergence();
    assertNoViolation(steps);
    log.info(
        "{} steps in {} ms: {} entries, {} acknowledged, {} terms, at rest after {} ms at most; {}",
        steps,
        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun),
        oracle.lastIndex(),
        oracle.acknowledgementCount(),
        oracle.leaderTermCount(),
        TimeUnit.NANOSECONDS.toMillis(longestConvergenceNanos),
        counts);
  }

  private void assertNoViolation(int number) {
    String broken = oracle.firstViolation();
    if (broken != null) {
      List<String> lines = new ArrayList<>();
      lines.add("step " + number + ": " + broken);
      lines.add("again: " + replay);
      lines.addAll(cluster.describeMembers());
      synchronized (trace) {
        lines.addAll(trace);
      }
      throw new AssertionError(String.join("\n", lines));
    }
  }

  private void trace(String what) {
    long at = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
    synchronized (trace) {
      trace.addLast(String.format("%7d ms  %s", at, what));
      if (trace.size() > MAX_TRACE_LINES) {
        trace.removeFirst();
      }
    }
  }

  private String name(int member) {
    return cluster.names().get(member);
  }

  private void execute(RandomFaultStep step) throws IOException {
    switch (step.action()) {
      case START -> {
        if (cluster.running(name(step.member())) == null) {
          cluster.start(name(step.member()));
        }
      }
      case WATCH_DISKS -> startTrackingSyncs();
      case BLACKOUT -> cutPowerOfAllMembers(step);
      case BLACKOUT_AFTER_ANSWER -> cutPowerAfterAcknowledgement(step);
      case WIPE -> wipe(name(step.member()));
      case ISOLATE -> cluster.network.isolate(name(step.member()), cluster.names());
      case ISOLATE_LEADER -> {
        RunningMember leader = cluster.leader();
        if (leader != null) {
          cluster.network.isolate(leader.name(), cluster.names());
        }
      }
      case ONE_WAY -> cluster.network.cutOneWay(name(step.member()), name(step.other()));
      case SPLIT -> partitionNetwork(step.amount());
      case SLOW ->
          cluster.network.addRandomDelay(
              name(step.member()), name(step.other()), step.amount() % 120);
      case HEAL -> cluster.network.heal();
      case CALM -> healAndAwaitConvergence();
      default -> {
        RunningMember member = cluster.running(name(step.member()));
        if (member != null) {
          execute(step, member);
        }
      }
    }
  }

  private void execute(RandomFaultStep step, RunningMember member) throws IOException {
    switch (step.action()) {
      case OPEN -> openEpoch(step, member);
      case BATCH -> proposeBatch(step, member);
      case COMMAND -> propose(member, new Entry.Command(step.request(), operation(step)));
      case MARK -> propose(member, new Entry.Mark(step.request()));
      case AGAIN -> {
        if (!proposed.isEmpty()) {
          byte[] bytes = new ArrayList<>(proposed).get(step.amount() % proposed.size());
          cluster.propose(member, bytes, done -> {});
        }
      }
      case GARBAGE -> cluster.propose(member, GARBAGE, done -> {});
      case BARRIER -> {
        var unused = cluster.barrier(member);
      }
      case TRANSFER -> {
        var unused = member.log().transfer(name(step.other()));
      }
      case SNAPSHOT -> {
        var unused = member.log().snapshot();
      }
      case KILL -> cluster.kill(member);
      case CLOSE -> cluster.close(member);
      case POWER_LOSS ->
          trace(
              cluster.losePower(member, step.amount())
                  ? member.name() + " has lost its power"
                  : "not watched");
      case STALL -> member.disk().stall(step.amount() % 400);
      default -> throw new AssertionError(step);
    }
  }

  private void startTrackingSyncs() throws IOException {
    for (RunningMember member : cluster.running()) {
      member.disk().startTrackingSyncs();
    }
  }

  private void cutPowerOfAllMembers(RandomFaultStep step) throws IOException {
    for (RunningMember member : cluster.running()) {
      cluster.network.disconnect(member.name());
    }
    for (RunningMember member : cluster.running()) {
      if (!cluster.losePower(member, step.amount() + member.name().hashCode())) {
        cluster.kill(member);
      }
    }
  }

  /**
   * Cuts the power of all members right after an acknowledgement, to check that the entry was
   * already synced on a quorum.
   */
  private void cutPowerAfterAcknowledgement(RandomFaultStep step) throws IOException {
    RunningMember leader = cluster.leader();
    if (leader == null) {
      return;
    }
    startTrackingSyncs();
    CompletableFuture<Committed> answer = new CompletableFuture<>();
    byte[] mark = remember(EntryCodec.encode(new Entry.Mark(step.request())));
    cluster.propose(leader, mark, answer::complete);
    if (await(System.nanoTime() + ACKNOWLEDGEMENT_TIMEOUT_NANOS, answer::isDone)) {
      cutPowerOfAllMembers(step);
    }
  }

  private void propose(RunningMember member, Entry entry) {
    if (cluster.inFlight.get() < MAX_IN_FLIGHT) {
      cluster.propose(member, remember(EntryCodec.encode(entry)), done -> {});
    }
  }

  private byte[] remember(byte[] bytes) {
    proposed.addLast(bytes);
    if (proposed.size() > MAX_REMEMBERED_PROPOSALS) {
      proposed.removeFirst();
    }
    return bytes;
  }

  private void openEpoch(RandomFaultStep step, RunningMember member) {
    IngestEpoch ingestEpoch = new IngestEpoch();
    epochs.put(member.name(), ingestEpoch);
    byte[] bytes = remember(EntryCodec.encode(new Entry.Open(member.name(), step.request())));
    cluster.propose(
        member,
        bytes,
        done -> {
          if (done.outcome() == Outcome.APPLIED) {
            ingestEpoch.epoch = done.index();
          }
        });
  }

  /**
   * Proposes a batch in the member's own last epoch, even if another member has opened a newer
   * epoch since.
   */
  private void proposeBatch(RandomFaultStep step, RunningMember member) {
    IngestEpoch ingestEpoch = epochs.get(member.name());
    if (ingestEpoch == null) {
      openEpoch(step, member);
    } else if (ingestEpoch.epoch != 0) {
      propose(
          member,
          new Entry.Batch(
              member.name(), ingestEpoch.epoch, ++ingestEpoch.sequence, step.mutations()));
    }
  }

  private static Entry.Operation operation(RandomFaultStep step) {
    Feed feed = Feed.farm("f" + step.amount() % 7);
    return switch (step.amount() % 5) {
      case 0, 1 -> new Entry.Operation.StartFeed(feed);
      case 2, 3 -> new Entry.Operation.StopFeed(feed);
      default -> new Entry.Operation.Clear(Kind.HTTP, null);
    };
  }

  /** Partitions the members into two groups. Bit i of the pattern selects the group of member i. */
  private void partitionNetwork(int pattern) {
    for (int i = 0; i < members; i++) {
      for (int j = 0; j < members; j++) {
        if ((pattern >> i & 1) != (pattern >> j & 1)) {
          cluster.network.cutOneWay(name(i), name(j));
        }
      }
    }
  }

  /**
   * Heals the network, restarts stopped members, and records a violation unless all members then
   * apply every acknowledged entry.
   */
  private void healAndAwaitConvergence() {
    cluster.network.heal();
    for (String name : cluster.names()) {
      if (cluster.running(name) == null) {
        cluster.start(name);
      }
    }
    long since = System.nanoTime();
    boolean converged = awaitConvergence();
    longestConvergenceNanos = Math.max(longestConvergenceNanos, System.nanoTime() - since);
    if (!converged && oracle.firstViolation() == null) {
      oracle.recordViolation("without faults the members do not come to rest");
    }
  }

  private boolean awaitConvergence() {
    long end = System.nanoTime() + CONVERGENCE_TIMEOUT_NANOS;
    return await(end, () -> cluster.inFlight.get() == 0)
        && await(end, () -> cluster.running().stream().allMatch(this::completesSuccessfully))
        && await(end, this::haveAllCaughtUp);
  }

  private static boolean completesSuccessfully(CompletableFuture<?> future) {
    try {
      future.get(5, TimeUnit.SECONDS);
      return true;
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    } catch (java.util.concurrent.ExecutionException | java.util.concurrent.TimeoutException e) {
      return false;
    }
  }

  private boolean completesSuccessfully(RunningMember member) {
    return completesSuccessfully(cluster.barrier(member));
  }

  private boolean haveAllCaughtUp() {
    return cluster.running().stream().allMatch(this::hasAppliedAllEntries);
  }

  private boolean hasAppliedAllEntries(RunningMember member) {
    return oracle.lastAppliedIndex(member.incarnation()) == oracle.lastIndex()
        && oracle.lastIndex() >= oracle.lastAcknowledgedIndex();
  }

  /**
   * Waits for the condition. Returns false if the deadline passes or an invariant is violated
   * first.
   */
  private boolean await(long end, BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      if (oracle.firstViolation() != null || System.nanoTime() > end) {
        return false;
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
    }
    return true;
  }

  /**
   * Wipes one member as the manual prescribes: only while the other members have a leader and are
   * in sync.
   */
  private void wipe(String name) throws IOException {
    healAndAwaitConvergence();
    RunningMember member = cluster.running(name);
    if (member == null || oracle.firstViolation() != null) {
      return;
    }
    cluster.kill(member);
    if (await(System.nanoTime() + CONVERGENCE_TIMEOUT_NANOS, () -> othersAreInSync(name))) {
      cluster.wipe(name);
    }
    cluster.start(name);
    healAndAwaitConvergence();
  }

  private boolean othersAreInSync(String name) {
    RunningMember leader = cluster.leader();
    if (leader == null) {
      return false;
    }
    // Wait for the leader's term to reach the member's last vote, because wiping must not erase a
    // vote in an ongoing election.
    long term = leader.log().status().term();
    return term >= cluster.lastVoteTerm(name)
        && haveAllCaughtUp()
        && cluster.running().stream().allMatch(each -> each.log().status().term() == term);
  }

  @Override
  public void close() {
    cluster.close();
  }
}
