package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mixes admin-socket commands on three balancers with reloads, edited files, restarts and kills.
 * After each round, all balancers must have the same server states, maps and ACL, and {@link
 * OverrideOracle} must accept them. The daemons have default settings.
 *
 * <p>{@code -Dssyncd.rounds} and {@code -Dssyncd.seed} select the run. A seed repeats the steps,
 * but not the timing, so a command may pick another entry.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class RandomOverridesTest {
  private static final Logger log = LoggerFactory.getLogger(RandomOverridesTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final int ROUNDS = Integer.getInteger("ssyncd.rounds", 10);

  /** The first rounds take each step in turn. Steps that start daemons are slow, and rare. */
  private enum Step {
    COMMANDS(48),
    COMMAND_TO_ALL(6),
    RELOAD(15),
    EDIT(8),
    RESTART_HAPROXY(8),
    HAND_OVER(5),
    KILL_DAEMON(5),
    LOSE_QUORUM(3),
    KILL_EVERYTHING(2);

    final int percent;

    Step(int percent) {
      this.percent = percent;
    }
  }

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path dir;

  private final Random random = new Random(SEED);
  private final List<String> history = new ArrayList<>();
  private final RandomOperator operator = new RandomOperator(random, this::note);
  private final OverrideOracle oracle = operator.oracle();
  private final List<OverrideBalancer> balancers = new ArrayList<>();
  private HaproxyCluster cluster;
  private int marker = 1;

  @BeforeEach
  void start() throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    log.info("-Dssyncd.seed={} -Dssyncd.rounds={}", SEED, ROUNDS);
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .addConfigLine("haproxy.server-states = [\"*\"]")
            .addConfigLine("haproxy.maps = [\"*.map\", \"*.acl\"]");
    cluster = new HaproxyCluster(spec, "");
    for (TestClusterMember member : cluster.daemons().members()) {
      OverrideBalancer balancer = new OverrideBalancer(member, cluster.haproxy(member), dir);
      balancer.writeFiles(operator.configured());
      balancers.add(balancer);
    }
    cluster.start();
    cluster.proxies().forEach(HaproxyProcess::awaitEndOfHold);
  }

  @AfterEach
  void stop() throws IOException {
    if (cluster != null) {
      cluster.close();
      Files.write(dir.resolve("history"), history);
    }
  }

  @Test
  // Each wait has its own timeout.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void balancersConvergeAndKeepEveryChange() {
    List<Step> all = List.of(Step.values());
    List<Step> weighted = new ArrayList<>();
    for (Step step : all) {
      weighted.addAll(Collections.nCopies(step.percent, step));
    }
    Map<Step, Integer> counts = new EnumMap<>(Step.class);
    Random seeds = new Random(SEED);
    long start = System.nanoTime();
    for (int round = 0; round < ROUNDS; round++) {
      // With a seed for each round, a difference in timing does not alter the later rounds' steps.
      random.setSeed(seeds.nextLong());
      List<Step> steps = new ArrayList<>();
      steps.add(round < all.size() ? all.get(round) : operator.pick(weighted));
      for (int more = random.nextInt(3); more > 0; more--) {
        steps.add(operator.pick(weighted));
      }
      note("ROUND " + round + " " + steps);
      try {
        for (Step step : steps) {
          take(step, operator.pick(balancers));
          counts.merge(step, 1, Integer::sum);
        }
        settle();
      } catch (AssertionError | IOException | RuntimeException e) {
        throw new AssertionError(
            "Round %d of seed %d failed. The logs and the history are in %s.%n%s"
                .formatted(round, SEED, dir, e.getMessage()),
            e);
      }
      if (round % 25 == 24 || round == ROUNDS - 1) {
        long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds();
        log.info("Seed {}, {} rounds in {} s: {}", SEED, round + 1, seconds, counts);
      }
    }
    cluster.awaitHealthy();
  }

  private void take(Step step, OverrideBalancer balancer) throws IOException {
    switch (step) {
      case COMMANDS -> {
        for (int count = 1 + random.nextInt(5); count > 0; count--) {
          operator.sendCommand(random.nextBoolean() ? balancer : operator.pick(balancers));
        }
      }
      case COMMAND_TO_ALL -> {
        operator.sendToEach(shuffledBalancers());
        settle();
      }
      case RELOAD -> {
        sendSomeCommands(balancer);
        reload(balancer);
      }
      case EDIT -> deployEdit();
      case RESTART_HAPROXY -> {
        sendSomeCommands(balancer);
        oracle.mayLoseChangesOf(balancer.name());
        restartHaproxy(balancer);
      }
      case HAND_OVER -> handOver();
      case KILL_DAEMON -> killDaemon(balancer);
      case LOSE_QUORUM -> loseQuorum(balancer);
      case KILL_EVERYTHING -> killEverything();
    }
  }

  private void sendSomeCommands(OverrideBalancer to) throws IOException {
    for (int count = random.nextInt(3); count > 0; count--) {
      operator.sendCommand(to);
    }
  }

  private void reload(OverrideBalancer balancer) throws IOException {
    note(balancer.name() + ": reload");
    balancer.haproxy().reload();
    checkAtEndOfHold(balancer);
    balancer.haproxy().awaitExitOfReplacedWorker();
  }

  private void restartHaproxy(OverrideBalancer balancer) throws IOException {
    note(balancer.name() + ": kill and start HAProxy");
    balancer.haproxy().close();
    balancer.haproxy().start();
    checkAtEndOfHold(balancer);
  }

  private void checkAtEndOfHold(OverrideBalancer balancer) throws IOException {
    balancer.haproxy().awaitEndOfHold();
    assertThat(oracle.violations(balancer.name(), balancer.state(), false))
        .as("violations at the end of the hold")
        .isEmpty();
  }

  /** Reloads one balancer after another with edited files, and sends commands in between. */
  private void deployEdit() throws IOException {
    settle();
    operator.editConfiguration();
    for (OverrideBalancer balancer : shuffledBalancers()) {
      balancer.writeFiles(operator.configured());
      oracle.loadedFiles(balancer.name());
      reload(balancer);
      settle();
      OverrideBalancer target = operator.pick(balancers);
      if (oracle.isOutdated(target.name())) {
        operator.sendToEach(List.of(target));
      } else if (random.nextBoolean()) {
        operator.sendCommand(target);
      }
    }
  }

  /** The former leader's HAProxy dies directly after the handover, and its command must survive. */
  private void handOver() throws IOException {
    TestClusterMember leader = cluster.daemons().awaitLeader();
    OverrideBalancer from = balancers.get(cluster.daemons().members().indexOf(leader));
    OverrideBalancer to = operator.pick(othersThan(from));
    operator.sendCommand(from);
    ControlSocketClient.Reply reply =
        to.member().sendRequest(ControlSocketClient.newRequest("switch").put("to", "master"));
    note("handover from " + from.name() + " to " + to.name() + ": " + reply);
    // Exit code 75 refuses a successor that is not ready yet, for example after its reload.
    assertThat(reply.exitCode()).as("the handover's exit code").isIn(0, 75);
    if (reply.exitCode() == 0) {
      restartHaproxy(from);
    }
  }

  private void killDaemon(OverrideBalancer victim) throws IOException {
    sendSomeCommands(victim);
    note(victim.name() + ": kill the daemon");
    victim.member().kill();
    sendSomeCommands(victim);
    sendSomeCommands(operator.pick(balancers));
    if (random.nextInt(3) == 0) {
      note(victim.name() + ": reload");
      oracle.mayLoseChangesOf(victim.name());
      victim.haproxy().reload();
    }
    victim.member().start();
    checkAtEndOfHold(victim);
    settle();
  }

  /** The survivor's change must stay in force, also across a reload, and be replicated later. */
  private void loseQuorum(OverrideBalancer survivor) throws IOException {
    List<OverrideBalancer> others = othersThan(survivor);
    boolean kill = random.nextBoolean();
    note((kill ? "kill" : "suspend") + " all daemons but " + survivor.name());
    others.forEach(kill ? each -> each.member().kill() : each -> each.member().suspend());
    cluster
        .daemons()
        .awaitThat(
            "no leader",
            () -> survivor.member().status().orElseThrow().path("leader").asText("").isEmpty());
    operator.sendCommand(survivor);
    sendSomeCommands(operator.pick(balancers));
    if (random.nextBoolean()) {
      note(survivor.name() + ": reload");
      survivor.haproxy().reload();
      survivor.haproxy().awaitExitOfReplacedWorker();
      // Without a quorum, only the time limit ends the hold.
      await(
          () -> assertThat(oracle.violations(survivor.name(), survivor.state(), false)).isEmpty());
    }
    note("the quorum returns");
    others.forEach(kill ? each -> each.member().start() : each -> each.member().resume());
    settle();
  }

  private void killEverything() throws IOException {
    note("kill and start everything");
    cluster.daemons().killAll();
    for (OverrideBalancer balancer : balancers) {
      oracle.mayLoseChangesOf(balancer.name());
      balancer.haproxy().close();
      balancer.haproxy().start();
    }
    cluster.daemons().start();
    for (OverrideBalancer balancer : balancers) {
      checkAtEndOfHold(balancer);
    }
    settle();
  }

  /**
   * Waits until the balancers are equal. They can be equal by chance while changes are still on
   * their way, so it then waits for a marker from each member, and compares them again.
   */
  private void settle() throws IOException {
    awaitConvergence();
    marker = marker % 250 + 2;
    for (OverrideBalancer balancer : balancers) {
      balancer.setMarker(marker);
    }
    await(
        () -> {
          for (OverrideBalancer balancer : balancers) {
            checkInvariants(balancer);
            assertThat(balancer.hasAllMarkers(marker)).as("markers on " + balancer.name()).isTrue();
          }
        });
    RuntimeState state = awaitConvergence();
    for (OverrideBalancer balancer : balancers) {
      balancer.assertFindsKeysOf(balancer.state());
    }
    oracle.settle(state);
    note("settled");
  }

  /** Returns the common state of the balancers that have loaded the current files. */
  private RuntimeState awaitConvergence() {
    Set<RuntimeState> states = new HashSet<>();
    await(
        () -> {
          states.clear();
          List<String> violations = new ArrayList<>();
          for (OverrideBalancer balancer : balancers) {
            RuntimeState state = checkInvariants(balancer);
            violations.addAll(oracle.violations(balancer.name(), state, true));
            if (!oracle.isOutdated(balancer.name())) {
              states.add(state);
            }
          }
          assertThat(violations).as("violations").isEmpty();
          assertThat(states).as("the balancers' states").hasSize(1);
        });
    return states.iterator().next();
  }

  /** Ends the wait at once if a change is undone, because clients notice even a brief loss. */
  private RuntimeState checkInvariants(OverrideBalancer balancer) throws IOException {
    RuntimeState state = balancer.state();
    List<String> violations = oracle.violations(balancer.name(), state, false);
    if (!violations.isEmpty()) {
      throw new IllegalStateException(String.join("\n", violations));
    }
    return state;
  }

  private static void await(ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(DaemonCluster.TIMEOUT)
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(40))
        .untilAsserted(assertion);
  }

  private List<OverrideBalancer> othersThan(OverrideBalancer balancer) {
    return balancers.stream().filter(each -> !each.equals(balancer)).toList();
  }

  private List<OverrideBalancer> shuffledBalancers() {
    List<OverrideBalancer> shuffled = new ArrayList<>(balancers);
    Collections.shuffle(shuffled, random);
    return shuffled;
  }

  private void note(String event) {
    history.add(LocalTime.now(ZoneId.systemDefault()) + " " + event);
  }
}
