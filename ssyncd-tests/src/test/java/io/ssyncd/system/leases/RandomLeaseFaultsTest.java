package io.ssyncd.system.leases;

import static io.ssyncd.system.leases.LeaseWorkload.MEMBERS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.leases.LeaseHistory.Grant;
import io.ssyncd.system.leases.LeaseHistory.Outcome;
import io.ssyncd.system.leases.LeaseWorkload.PlantedFault;
import io.ssyncd.testkit.MovableClock;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks every {@link LeaseHistory.Invariant} on three JVMs under kills, pauses, partitions and
 * steps of the wall clock. Each round applies every {@link Fault} once, in random order. The test
 * runs at least {@code -Dssyncd.rounds} rounds, and until the clients have made {@code
 * -Dssyncd.operations} calls. {@code -Dssyncd.seed} repeats the faults, but not their timing.
 *
 * <p>The test needs root and gcc. Holders keep writing after they have lost their lease. An
 * operation is a call of {@code tryAcquire} or {@code commit}, and the full size is 200,000
 * operations. A failed run keeps its histories and logs. The test simulates no power loss, lost
 * directory or restore.
 */
@Tag("library")
class RandomLeaseFaultsTest {
  private static final Logger log = LoggerFactory.getLogger(RandomLeaseFaultsTest.class);
  private static final long OPERATIONS = Long.getLong("ssyncd.operations", 5_000);
  private static final int ROUNDS = Integer.getInteger("ssyncd.rounds", 1);
  private static final int TRANSACTIONS_BETWEEN_FAULTS = 100;

  private enum Fault {
    KILL_LEADER,
    KILL_FOLLOWER,
    KILL_ALL,
    PAUSE_LEADER,
    PAUSE_FOLLOWER,
    PARTITION_LEADER,
    PARTITION_FOLLOWER,
    CLOCK_FORWARD,
    CLOCK_BACKWARD
  }

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path dir;

  private final long seed = Long.getLong("ssyncd.seed", System.nanoTime());
  private final Random random = new Random(seed);
  private final Map<Fault, Integer> faults = new EnumMap<>(Fault.class);
  private final List<Grant> paused = new ArrayList<>();
  private final List<Grant> partitioned = new ArrayList<>();
  private LeaseCluster cluster;
  private LeaseHistory history;

  @BeforeEach
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "network namespaces need root");
    assumeTrue(MovableClock.unavailableReason().isEmpty(), "clock steps need gcc");
    log.info("The seed is {}. The histories and logs are in {}.", seed, dir);
    cluster = new LeaseCluster(dir, seed);
    history = cluster.history;
    cluster.start(MEMBERS);
    awaitProgressOnAllMembers();
  }

  @AfterEach
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  @Timeout(value = 2, unit = TimeUnit.HOURS)
  void keepsTokensFencesAndSumsUnderFaults() throws Exception {
    for (int done = 0; done < ROUNDS || history.operations() < OPERATIONS; done++) {
      List<Fault> round = new ArrayList<>(List.of(Fault.values()));
      Collections.shuffle(round, random);
      for (Fault fault : round) {
        apply(fault);
        faults.merge(fault, 1, Integer::sum);
        awaitProgressOnAllMembers();
        assertThat(history.check()).as("violations after %s, seed %d", fault, seed).isEmpty();
      }
    }
    MEMBERS.forEach(member -> cluster.execute(member, "stop"));
    MEMBERS.forEach(member -> cluster.execute(member, "report"));

    log.info("Seed {}: {}; faults {}.", seed, history, faults);
    assertThat(history.checkWithFinalEntries(MEMBERS.size()))
        .as("violations at the end, seed %d", seed)
        .isEmpty();
    long afterPauses = history.refusedStaleWrites(paused);
    long afterPartitions = history.refusedStaleWrites(partitioned);
    List<Long> warningTimes = history.warningTimesMs(partitioned);
    log.info(
        "{} stale writes were refused after pauses, and {} after partitions. Partitioned holders"
            + " saw their loss {} ms before the next grant.",
        afterPauses,
        afterPartitions,
        warningTimes);
    assertThat(faults).containsOnlyKeys(Fault.values());
    assertThat(afterPauses).as("stale writes after pauses").isPositive();
    assertThat(afterPartitions).as("stale writes after partitions").isPositive();
    assertThat(history.uncertainTransactions()).as("unknown outcomes").isPositive();
    assertThat(history.sums()).as("local sums").isPositive();
    // A holder that got no CPU time may notice late. HOLDERS_DO_NOT_OVERLAP covers that case too.
    assertThat(warningTimes).as("warning times in ms").anyMatch(ms -> ms > 0);
  }

  /** The faults stay planted. Each must add its own violation, which the earlier ones did not. */
  @Test
  @Timeout(value = 10, unit = TimeUnit.MINUTES)
  void reportsEachPlantedFault() {
    assertThat(history.check()).isEmpty();
    for (PlantedFault fault : PlantedFault.values()) {
      assertThat(history.check()).doesNotContainKey(fault.violated);
      cluster.execute(MEMBERS.get(0), fault.name());
      cluster.await("a report of " + fault, () -> history.check().containsKey(fault.violated));
      log.info("{} was reported: {}", fault, history.check().get(fault.violated).get(0));
    }
  }

  private void apply(Fault fault) throws Exception {
    String leader = history.leader();
    String follower = othersThan(leader).get(random.nextInt(MEMBERS.size() - 1));
    log.info("{} after {} operations, with leader {}.", fault, history.operations(), leader);
    switch (fault) {
      case KILL_LEADER -> kill(leader);
      case KILL_FOLLOWER -> kill(follower);
      case KILL_ALL -> killAll();
      case PAUSE_LEADER -> pause(leader);
      case PAUSE_FOLLOWER -> pause(follower);
      case PARTITION_LEADER -> partition(leader);
      case PARTITION_FOLLOWER -> partition(follower);
      case CLOCK_FORWARD -> cluster.stepClock(random.nextBoolean() ? leader : follower, drawStep());
      case CLOCK_BACKWARD ->
          cluster.stepClock(random.nextBoolean() ? leader : follower, drawStep().negated());
    }
  }

  private void kill(String member) throws Exception {
    Grant grant = awaitHomeGrant(member);
    cluster.kill(List.of(member));
    if (random.nextBoolean()) {
      awaitSuccessor(grant);
    }
    cluster.start(List.of(member));
  }

  /** The members must recover the leases and the token counter from a snapshot and the log. */
  private void killAll() throws Exception {
    for (String member : MEMBERS) {
      assertThat(cluster.execute(member, "snapshot")).as("the index of the snapshot").isPositive();
    }
    cluster.kill(MEMBERS);
    assertThat(MEMBERS).allSatisfy(member -> assertThat(history.homeGrant(member)).isEmpty());
    cluster.start(MEMBERS);
  }

  private void pause(String member) {
    Grant grant = awaitHomeGrant(member);
    cluster.process(member).suspend();
    long end = System.nanoTime() + LeaseWorkload.TIME_TO_LIVE.toNanos();
    awaitSuccessor(grant);
    cluster.await("the time to live", () -> System.nanoTime() - end > 0);
    cluster.process(member).resume();
    awaitRecordsOfLoss(grant);
    paused.add(grant);
  }

  /**
   * Isolates a holder until it has a successor and one of its transactions has failed. If leases
   * depended on the wall clock, the clock steps would let the holder overlap with its successor.
   */
  private void partition(String member) throws Exception {
    Grant grant = awaitHomeGrant(member);
    long failures = failedTransactions(member);
    cluster.setConnected(member, false);
    cluster.stepClock(member, drawStep().negated());
    othersThan(member).forEach(other -> cluster.stepClock(other, drawStep()));
    awaitSuccessor(grant);
    cluster.await("a failure on " + member, () -> failedTransactions(member) > failures);
    cluster.setConnected(member, true);
    awaitRecordsOfLoss(grant);
    partitioned.add(grant);
  }

  private long failedTransactions(String member) {
    return history.transactions(member, Outcome.UNKNOWN)
        + history.transactions(member, Outcome.NOT_APPLIED);
  }

  private Duration drawStep() {
    return Duration.ofHours(2 + random.nextInt(1000));
  }

  private static List<String> othersThan(String member) {
    return MEMBERS.stream().filter(other -> !other.equals(member)).toList();
  }

  private Grant awaitHomeGrant(String member) {
    return cluster.awaitValue(member + " to hold its lease", () -> history.homeGrant(member));
  }

  /**
   * Keeps the next kill or the final stop from cutting off a former holder's records. It acquires
   * its lease again only after it has recorded the loss and the outcomes of its stale writes.
   */
  private void awaitRecordsOfLoss(Grant lost) {
    assertThat(awaitHomeGrant(lost.member()).token()).isGreaterThan(lost.token());
  }

  private void awaitSuccessor(Grant grant) {
    cluster.await("a successor of " + grant, () -> history.hasSuccessor(grant));
  }

  private void awaitProgressOnAllMembers() {
    Map<String, Long> before = new HashMap<>();
    MEMBERS.forEach(member -> before.put(member, history.transactions(member, Outcome.APPLIED)));
    for (String member : MEMBERS) {
      long goal = before.get(member) + TRANSACTIONS_BETWEEN_FAULTS;
      cluster.await(
          "transactions on " + member, () -> history.transactions(member, Outcome.APPLIED) >= goal);
    }
  }
}
