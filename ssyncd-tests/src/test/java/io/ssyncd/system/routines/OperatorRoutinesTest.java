package io.ssyncd.system.routines;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the same scripts against three HAProxys without ssyncd and three with it, and compares what
 * each balancer's clients get. The plain site is the oracle, so the test has no model of ssyncd or
 * of an operator. A round consists of a {@link Routine}, a {@link Way}, a {@link Disturbance} and a
 * value of {@code haproxy.mode}. Apart from the {@link Allowance}s, it requires the following:
 *
 * <ul>
 *   <li>Every command succeeds on both sites.
 *   <li>The same machines serve and the same clients are denied, as soon as a command's response
 *       has arrived. Only stick tables have until the next checkpoint.
 *   <li>That stays so until the script's next change, and after its end.
 * </ul>
 *
 * <p>The test needs root. These system properties control a run:
 *
 * <ul>
 *   <li>{@code ssyncd.rounds}: the number of rounds. Two passes over the routines run each of them
 *       in both ways, and four also in both modes.
 *   <li>{@code ssyncd.seed}: repeats the scripts, but not their timing or the choice of the leader.
 *   <li>{@code ssyncd.round}: runs only these rounds of the seed, such as 7 or 7,12.
 *   <li>{@code ssyncd.routines}: a regular expression. Rounds with other routines are left out.
 *   <li>{@code ssyncd.parallel}: with 2, both modes run side by side.
 *   <li>{@code ssyncd.keep-going}: if true, the run continues after a failure.
 * </ul>
 */
@Tag("haproxy")
class OperatorRoutinesTest {
  private static final Logger log = LoggerFactory.getLogger(OperatorRoutinesTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final boolean KEEP_GOING = Boolean.getBoolean("ssyncd.keep-going");
  private static final List<String> MODES = List.of("active-standby", "active-active");

  private record Plan(
      int number, Routine routine, Disturbance disturbance, String mode, Script script) {
    /** Depends only on the seed and the number, so that a round can run alone. */
    static Plan of(int number) {
      List<Routine> deck = new ArrayList<>(List.of(Routine.values()));
      Collections.shuffle(deck, new Random(SEED));
      int position = (number - 1) % deck.size();
      int pass = (number - 1) / deck.size();
      // The first results of Random are similar for consecutive seeds.
      Random random = new Random(new SplittableRandom(SEED * 100_003 + number).nextLong());
      Way way = (position + pass) % 2 == 0 ? Way.OWN_SOCKETS : Way.CLUSTER_SOCKET;
      Script script = new Script(number, way, random);
      Disturbance disturbance = script.pick(Disturbance.values());
      deck.get(position).writeTo(script);
      Disturbance.insertNewProcesses(script);
      disturbance.insertInto(script);
      return new Plan(
          number,
          deck.get(position),
          disturbance,
          MODES.get((position / 2 + pass / 2) % 2),
          script);
    }

    String title() {
      return "Round %d (%s, %s, %s, %s)".formatted(number, routine, script.way, disturbance, mode);
    }
  }

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path dir;

  private final Map<Allowance, Integer> uses = new ConcurrentSkipListMap<>();
  private final List<String> failures = new CopyOnWriteArrayList<>();
  private final AtomicInteger passed = new AtomicInteger();

  @Test
  void everyAllowanceCitesASectionOfAGuide() throws IOException {
    for (Allowance allowance : Allowance.values()) {
      assertThat(Files.readAllLines(Path.of("../docs/guides", allowance.guide)))
          .filteredOn(line -> line.startsWith("#"))
          .as("the section of %s", allowance)
          .anyMatch(line -> line.endsWith("# " + allowance.section));
    }
  }

  @Test
  // Each wait has its own timeout.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void clientsGetTheSameAsWithoutSsyncd() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "network namespaces need root");
    log.info("The seed is {}. The logs are in {}.", SEED, dir);
    List<Plan> plans = selectPlans();
    assertThat(plans).as("the selected rounds").isNotEmpty();
    List<Callable<Boolean>> tasks = new ArrayList<>();
    for (String mode : MODES) {
      Queue<Plan> queue = new ArrayDeque<>(plans);
      queue.removeIf(plan -> !plan.mode().equals(mode));
      tasks.add(
          () -> {
            if (hasNext(queue)) {
              runOnNewSites(queue);
            }
            return true;
          });
    }
    ExecutorService threads =
        Executors.newFixedThreadPool(Integer.getInteger("ssyncd.parallel", 1));
    try {
      for (Future<Boolean> result : threads.invokeAll(tasks)) {
        result.get();
      }
    } finally {
      threads.shutdownNow();
    }
    for (Allowance each : Allowance.values()) {
      log.info(
          "Total: {} rounds needed {} ({}, \"{}\")",
          uses.getOrDefault(each, 0),
          each,
          each.guide,
          each.section);
    }
    log.info("Total: {} rounds passed and {} failed with seed {}", passed, failures.size(), SEED);
    if (!failures.isEmpty()) {
      throw new AssertionError(String.join("\n\n", failures));
    }
  }

  private static List<Plan> selectPlans() {
    String only = System.getProperty("ssyncd.round");
    IntStream numbers =
        only == null
            ? IntStream.rangeClosed(1, Integer.getInteger("ssyncd.rounds", 6))
            : Stream.of(only.split(",", -1)).mapToInt(Integer::parseInt);
    String routines = System.getProperty("ssyncd.routines", ".*");
    return numbers
        .mapToObj(Plan::of)
        .filter(plan -> plan.routine().name().matches(routines))
        .toList();
  }

  private boolean hasNext(Queue<Plan> queue) {
    return !queue.isEmpty() && (KEEP_GOING || failures.isEmpty());
  }

  /** Rounds share the daemons, because starting them takes as long as a round. */
  private void runOnNewSites(Queue<Plan> queue) throws Exception {
    Path logs = dir.resolve(queue.element().mode());
    Deque<AutoCloseable> resources = new ArrayDeque<>();
    try {
      Sites sites = new Sites(logs, queue.element().mode(), resources);
      while (hasNext(queue)) {
        run(queue.remove(), sites, logs);
      }
    } finally {
      for (AutoCloseable resource : resources) {
        resource.close();
      }
    }
  }

  private void run(Plan plan, Sites sites, Path logs) throws Exception {
    Round round = new Round(sites, plan.script());
    LocalTime start = LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.MILLIS);
    try {
      round.run();
      log.info("{} passed.", plan.title());
      log.debug("Its history:\n{}", round.history());
      passed.incrementAndGet();
    } catch (AssertionError | IOException | RuntimeException e) {
      String failure =
          "%s failed. %s\nReplay it with -Dssyncd.seed=%d -Dssyncd.round=%d. It began at %s, and its logs are in %s.\n%s"
              .formatted(
                  plan.title(), e.getMessage(), SEED, plan.number(), start, logs, round.history());
      log.error("{}", failure, e);
      failures.add(failure);
      Files.writeString(
          logs.resolve("status-" + plan.number()),
          sites.daemons.describeMemberStatusesAndLogTails());
    }
    round.used.forEach(each -> uses.merge(each, 1, Integer::sum));
    round.cleanUp();
  }
}
