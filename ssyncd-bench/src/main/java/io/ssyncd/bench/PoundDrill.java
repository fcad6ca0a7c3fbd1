package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.BackendServers;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Checks with real Pound processes that clients keep their backends across configuration changes
 * and failovers.
 *
 * <p>The cluster has a witness and two balancers. Each balancer runs in its own namespaces and has
 * one farm for each test case ({@link FarmConfigChangeTestCase}).
 *
 * <p>The drill changes pound.cfg, kills the leader, restarts the killed member and makes it the
 * leader again. After each step, the clients repeat their requests.
 *
 * <p>{@code scripts/pound-drill} runs this class in a private network namespace.
 */
public final class PoundDrill {
  private static final String WITNESS = "witness";

  /**
   * The value that ssyncd writes to keepalived's track file once the member is the leader and has
   * written all sessions to its Pound processes.
   */
  private static final int READY_TRACK_VALUE = 100;

  private static final int FIRST_PORT = 81;
  private static final Duration REPLICATION_TIMEOUT = Duration.ofSeconds(20);
  private static final int USAGE = 64;

  private final List<FarmConfigChangeTestCase> changes;
  private final DaemonCluster cluster;
  private final List<RealPoundProcess> pounds = new ArrayList<>();
  private final FailoverTestClients clients;
  private final PoundDrillReport report;

  private PoundDrill(Path binary, List<FarmConfigChangeTestCase> changes, DaemonCluster cluster) {
    this.changes = changes;
    this.cluster = cluster;
    this.clients = new FailoverTestClients(changes);
    this.report = new PoundDrillReport(changes, clients);
    for (TestClusterMember member : membersExceptWitness()) {
      changes.forEach(change -> pounds.add(new RealPoundProcess(binary, member, change)));
    }
  }

  /**
   * Runs the test that clients keep their backends across configuration changes and failovers.
   *
   * @param args the path of the Pound binary, optionally followed by the names of the test cases to
   *     run; the default is all test cases
   */
  public static void main(String[] args) throws IOException, InterruptedException {
    List<FarmConfigChangeTestCase> all =
        FarmConfigChangeTestCase.allTestCases("0.0.0.0", FIRST_PORT, BalancerNetwork.PREFIX);
    List<String> names = List.of(args).subList(Math.min(1, args.length), args.length);
    List<FarmConfigChangeTestCase> chosen =
        all.stream().filter(c -> names.isEmpty() || names.contains(c.name())).toList();
    boolean known = all.stream().map(FarmConfigChangeTestCase::name).toList().containsAll(names);
    if (args.length == 0 || !Files.isExecutable(Path.of(args[0])) || !known) {
      System.err.println("usage: scripts/pound-drill POUND [CASE...], with CASE one of");
      all.forEach(change -> System.err.println("  " + change.name()));
      System.exit(USAGE);
    }
    // Avoid /tmp, because each balancer mounts a private /tmp that would hide the directory.
    Path directory = Files.createTempDirectory(Path.of("/var/tmp"), "ssyncd-drill");
    boolean passed;
    try {
      passed = run(Path.of(args[0]), chosen, directory);
    } finally {
      SystemBench.deleteRecursively(directory);
    }
    System.exit(passed ? 0 : 1);
  }

  private static boolean run(
      Path poundBinary, List<FarmConfigChangeTestCase> testCases, Path directory)
      throws IOException, InterruptedException {
    Path binary =
        Files.copy(poundBinary, directory.resolve("pound"), StandardCopyOption.COPY_ATTRIBUTES);
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(3);
        BackendServers servers = new BackendServers()) {
      Set<Farm.SimulatedBackend> backends = new LinkedHashSet<>();
      testCases.forEach(
          change -> backends.addAll(FarmConfigChangeTestCase.allBackendsOf(change.before())));
      testCases.forEach(
          change -> backends.addAll(FarmConfigChangeTestCase.allBackendsOf(change.after())));
      Set<String> addresses = new LinkedHashSet<>(FailoverTestClients.clientSourceAddresses());
      backends.forEach(backend -> addresses.add(backend.address()));
      network.connectTestProcessToBridge(addresses);
      for (Farm.SimulatedBackend backend : backends) {
        servers.start(backend);
      }
      ClusterSpec spec =
          ClusterSpec.inDirectory(directory)
              .setMemberNames("lb1", "lb2", WITNESS)
              .markAsWitness(WITNESS)
              .onHosts(createHosts(network, directory))
              .electionTimeout(Duration.ofSeconds(5));
      testCases.forEach(change -> spec.addFarm(change.before()));
      try (DaemonCluster cluster = spec.addConfigLine("http.socket-dir = /tmp").build()) {
        PoundDrill drill = new PoundDrill(binary, testCases, cluster);
        try {
          drill.run();
        } finally {
          drill.pounds.forEach(RealPoundProcess::close);
        }
        return drill.report.printReportAndCheckPassed(System.out);
      }
    }
  }

  private static List<Host> createHosts(BalancerNetwork network, Path directory)
      throws IOException, InterruptedException {
    List<Host> hosts = new ArrayList<>();
    for (NetworkNamespace namespace : network.namespaces()) {
      Path tmp = Files.createDirectory(directory.resolve("tmp" + (hosts.size() + 1)));
      String address = network.hosts().get(hosts.size()).address();
      hosts.add(new Host(address, namespace.mountPrivateTmpDirectory(tmp)));
    }
    return hosts;
  }

  private void run() throws IOException, InterruptedException {
    cluster.start();
    for (TestClusterMember member : membersExceptWitness()) {
      for (RealPoundProcess pound : poundsRunningOn(member)) {
        pound.writeConfigFile(pound.testCase().before());
      }
      restartPounds(member, changes);
    }
    cluster.awaitThat("all answer", () -> cluster.statuses().size() == cluster.members().size());
    TestClusterMember first = awaitServingLeader();
    printProgress("all clients ask " + first.name() + ", which leads");
    clients.probeForReassignedClients(first.host().address(), changes);
    awaitSessionsReplicated();

    printProgress("the files are changed, and some Pounds restarted");
    applyConfigChanges(first);
    // Look up the leader again, because restarting the leader's Pound may have made that member
    // transfer its leadership.
    TestClusterMember second = awaitServingLeader();
    checkSessionStickiness(
        "restart",
        second,
        changes.stream().filter(c -> c.poundsToRestart().includesLeader()).toList());

    printProgress(second.name() + " dies");
    second.kill();
    poundsRunningOn(second).forEach(RealPoundProcess::close);
    checkSessionStickiness("death", awaitServingLeader(), changes);

    printProgress(second.name() + " comes back, and is made the leader");
    restartPounds(second, changes);
    second.start();
    awaitSessionsReplicated();
    cluster.awaitThat("it takes over", () -> second.runCtl("switch", "master").exitCode() == 0);
    cluster.awaitThat(second.name() + " leads", () -> awaitServingLeader() == second);
    checkSessionStickiness("return", second, changes);
  }

  /**
   * Waits for the balancer that would hold the VIP: a leader that has written all sessions to its
   * Pounds.
   */
  private TestClusterMember awaitServingLeader() {
    return cluster.await(
        "a leader that is ready to serve",
        () ->
            Optional.of(cluster.awaitLeader())
                .filter(
                    leader ->
                        leader
                            .status()
                            .filter(
                                s ->
                                    s.path("keepalived").path("track").asInt() == READY_TRACK_VALUE)
                            .isPresent()));
  }

  private void applyConfigChanges(TestClusterMember leader) throws IOException {
    for (TestClusterMember member : membersExceptWitness()) {
      for (RealPoundProcess pound : poundsRunningOn(member)) {
        if (pound.testCase().poundsToRestart()
            != FarmConfigChangeTestCase.PoundsToRestart.UNTOUCHED) {
          pound.writeConfigFile(pound.testCase().after());
        }
      }
      restartPounds(
          member,
          changes.stream()
              .filter(
                  c ->
                      member == leader
                          ? c.poundsToRestart().includesLeader()
                          : c.poundsToRestart().includesStandbys())
              .toList());
    }
  }

  private void restartPounds(TestClusterMember member, List<FarmConfigChangeTestCase> testCases)
      throws IOException {
    List<RealPoundProcess> some =
        poundsRunningOn(member).stream()
            .filter(pound -> testCases.contains(pound.testCase()))
            .toList();
    for (RealPoundProcess pound : some) {
      pound.restart();
    }
    some.forEach(RealPoundProcess::awaitAcceptingConnections);
  }

  private List<TestClusterMember> membersExceptWitness() {
    return cluster.members().stream().filter(one -> !one.name().equals(WITNESS)).toList();
  }

  private List<RealPoundProcess> poundsRunningOn(TestClusterMember member) {
    return pounds.stream().filter(pound -> pound.member() == member).toList();
  }

  private void checkSessionStickiness(
      String stepName, TestClusterMember leader, List<FarmConfigChangeTestCase> testCases)
      throws InterruptedException {
    report.addStep(
        stepName, testCases, clients.probeForReassignedClients(leader.host().address(), testCases));
    awaitSessionsReplicated();
  }

  /**
   * Waits until all running balancers have replicated the clients' sessions. On timeout, prints a
   * message and continues.
   */
  private void awaitSessionsReplicated() {
    try {
      Awaitility.await()
          .atMost(REPLICATION_TIMEOUT)
          .pollInterval(Duration.ofMillis(50))
          .until(() -> farmsWithMissingSessions().isEmpty());
    } catch (ConditionTimeoutException e) {
      printProgress(
          "within "
              + REPLICATION_TIMEOUT.toSeconds()
              + " s not all members knew all sessions of "
              + farmsWithMissingSessions());
    }
  }

  /**
   * Returns the farms whose sessions are not fully replicated yet. A farm is included if any
   * running balancer holds fewer sessions than the test clients have created on the farm's
   * listener.
   */
  private Set<String> farmsWithMissingSessions() {
    Set<String> missing = new LinkedHashSet<>();
    for (TestClusterMember member : membersExceptWitness()) {
      if (!member.isAlive()) {
        continue;
      }
      JsonNode status = member.status().orElse(MissingNode.getInstance());
      JsonNode known = status.path("sessions").path("http");
      changes.stream()
          .filter(c -> known.path(c.name()).asInt() < FailoverTestClients.expectedSessionCount(c))
          .forEach(c -> missing.add(c.name()));
    }
    return missing;
  }

  private static void printProgress(String text) {
    System.err.println("drill: " + text);
  }
}
