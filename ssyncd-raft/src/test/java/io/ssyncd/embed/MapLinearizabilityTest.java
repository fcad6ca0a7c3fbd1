package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Records concurrent operations on all members during faults. {@code -Dssyncd.seed} selects the
 * faults and operations, and {@code -Dssyncd.rounds} the number of times that each fault is
 * injected.
 */
@Tag("library")
class MapLinearizabilityTest {
  private static final long SEED = Long.getLong("ssyncd.seed", 38);
  private static final int CLIENTS = 6;
  private static final int OPERATIONS_PER_KEY = 100;

  private enum Fault {
    CRASH_LEADER,
    CRASH_ANY,
    CRASH_ALL,
    ISOLATE_LEADER,
    ISOLATE_ANY,
    STOP_LEADER
  }

  private final Map<String, RegisterHistory> histories = new ConcurrentHashMap<>();
  private final AtomicLong clock = new AtomicLong();
  private final AtomicInteger succeeded = new AtomicInteger();
  private final AtomicInteger unknown = new AtomicInteger();
  private final AtomicInteger notApplied = new AtomicInteger();
  private volatile boolean finished;
  private boolean readsLocally;

  @Test
  void historyIsLinearizable() throws Exception {
    recordHistories(Integer.getInteger("ssyncd.rounds", 2));

    assertThat(unknown).hasPositiveValue();
    assertThat(histories.values())
        .as("seed " + SEED)
        .filteredOn(each -> !each.isLinearizable())
        .isEmpty();
  }

  @Test
  void checkFailsWithLocalReads() throws Exception {
    readsLocally = true;
    recordHistories(1);

    assertThat(histories.values().stream().allMatch(RegisterHistory::isLinearizable)).isFalse();
  }

  private void recordHistories(int rounds) throws Exception {
    System.out.println("MapLinearizabilityTest seed " + SEED);
    Random random = new Random(SEED);
    ExecutorService threads = Executors.newCachedThreadPool();
    try (TestCluster cluster =
        TestCluster.start(3, (name, builder) -> builder.requestTimeout(Duration.ofMillis(800)))) {
      List<Future<?>> clients = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        Random own = new Random(random.nextLong());
        int number = i;
        clients.add(threads.submit(() -> runClient(cluster, number, own)));
      }
      List<Fault> faults = new ArrayList<>();
      Collections.nCopies(rounds, List.of(Fault.values())).forEach(faults::addAll);
      Collections.shuffle(faults, random);
      for (Fault fault : faults) {
        awaitProgress();
        inject(fault, cluster, "n" + (1 + random.nextInt(3)));
      }
      awaitProgress();
      finished = true;
      for (Future<?> client : clients) {
        client.get();
      }
      // A last read of each key detects acknowledged writes that a later fault has lost.
      ClusterMember leader = cluster.awaitLeader();
      histories.keySet().forEach(key -> execute(leader, key, RegisterHistory.Verb.GET));
    } finally {
      finished = true;
      threads.shutdown();
    }
    System.out.println(
        succeeded + " succeeded, " + unknown + " unknown, " + notApplied + " not applied");
  }

  private void inject(Fault fault, TestCluster cluster, String any) {
    String leader = cluster.awaitLeader().name();
    cluster.member(any).raft.snapshot().join();
    switch (fault) {
      case CRASH_LEADER -> during(leader, cluster::crash, cluster::restart);
      case CRASH_ANY -> during(any, cluster::crash, cluster::restart);
      case STOP_LEADER -> during(leader, cluster::stop, cluster::restart);
      case ISOLATE_LEADER -> during(leader, cluster::isolate, cluster::reconnect);
      case ISOLATE_ANY -> during(any, cluster::isolate, cluster::reconnect);
      case CRASH_ALL -> {
        List.of("n1", "n2", "n3").forEach(cluster::crash);
        List.of("n1", "n2", "n3").forEach(cluster::restart);
      }
    }
  }

  private void during(String member, Consumer<String> fault, Consumer<String> repair) {
    fault.accept(member);
    awaitProgress();
    repair.accept(member);
  }

  private void awaitProgress() {
    int target = succeeded.get() + OPERATIONS_PER_KEY / 2;
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(10))
        .until(() -> succeeded.get() >= target);
  }

  private void runClient(TestCluster cluster, int number, Random random) {
    while (!finished) {
      List<ClusterMember> members = cluster.members();
      if (members.isEmpty()) {
        Awaitility.await()
            .atMost(Duration.ofSeconds(60))
            .until(() -> finished || !cluster.members().isEmpty());
      } else {
        execute(
            members.get(number % members.size()),
            "key" + succeeded.get() / OPERATIONS_PER_KEY,
            RegisterHistory.Verb.values()[random.nextInt(4)]);
      }
    }
  }

  private void execute(ClusterMember member, String key, RegisterHistory.Verb verb) {
    ReplicatedMap<String, String> map = member.map("test", Codec.UTF8, Codec.UTF8);
    RegisterHistory history = histories.computeIfAbsent(key, unused -> new RegisterHistory());
    long start = clock.incrementAndGet();
    Optional<String> local;
    try {
      local = map.get(key);
    } catch (IllegalStateException memberStopped) {
      return;
    }
    String expected = local.orElse("never written");
    String value = "v" + start;
    try {
      Object result =
          switch (verb) {
            case PUT -> map.put(key, value).join();
            case REPLACE -> map.replace(key, expected, value).join();
            case REMOVE -> map.remove(key).join();
            case GET ->
                (readsLocally ? local : map.getLatest(key).join()).orElse(RegisterHistory.ABSENT);
          };
      history.operations.add(
          new RegisterHistory.Operation(
              verb, expected, value, result, start, clock.incrementAndGet()));
      succeeded.incrementAndGet();
    } catch (CompletionException e) {
      if (e.getCause() instanceof OutcomeUnknownException) {
        history.operations.add(
            new RegisterHistory.Operation(
                verb, expected, value, null, start, RegisterHistory.NEVER));
        unknown.incrementAndGet();
      } else {
        // The history omits the operation, so the check fails if its effect is ever seen.
        assertThat(e.getCause())
            .isInstanceOfAny(NotAppliedException.class, ClusterUnavailableException.class);
        notApplied.incrementAndGet();
      }
    }
  }
}
