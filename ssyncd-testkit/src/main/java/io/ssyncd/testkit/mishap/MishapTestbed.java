package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;

/**
 * The environment of the fault injection test: three balancers, a host for the clients and a host
 * for the backends, on one bridge. All names and paths are private to this object, so several tests
 * can run on one machine. Not thread-safe, except for {@link #close}.
 */
final class MishapTestbed implements AutoCloseable {
  static final int BALANCERS = 3;

  private static final Duration START_LIMIT = Duration.ofMinutes(3);

  /**
   * The settings from which a testbed is built. They are reused when an unusable testbed is
   * replaced.
   *
   * @param directory the directory that contains the TLS certificates and a subdirectory for each
   *     testbed
   */
  record TestbedSettings(
      UnpackedDistribution distribution,
      List<FarmKind> farms,
      PromotionGateMode promotionGateMode,
      boolean useRealPound,
      DrillOptions.SessionWriteCpuCost writeCost,
      Path directory) {
    Path certificateDirectory() {
      return directory.resolve("tls");
    }
  }

  private final Path directory;
  private final List<SimulatedBalancerHost> balancers = new ArrayList<>();
  private final ExecutorService polls = Executors.newCachedThreadPool();

  /** The resources to release on close, which happens in reverse order of creation. */
  private final Deque<AutoCloseable> resources;

  private final VipMonitor vip;
  private final MishapClientTraffic traffic;
  private final NetworkNamespace clientHost;
  private final NetworkNamespace backendHost;

  private MishapTestbed(TestbedSettings setup, Path directory, Deque<AutoCloseable> resources)
      throws IOException, InterruptedException {
    this.directory = directory;
    this.resources = resources;
    resources.push(polls::shutdownNow);
    BalancerNetwork network = BalancerNetwork.createWithBalancers(BALANCERS + 2);
    resources.push(network);
    clientHost = network.namespaces().get(BALANCERS);
    backendHost = network.namespaces().get(BALANCERS + 1);
    configureRoutesAndAddresses(network);
    resources.push(
        backendHost.callInNamespace(
            () ->
                new HttpResponder(
                    MishapFarms.BACKEND_PORT,
                    (path, cookie, local) -> Optional.of(local.getHostAddress()))));
    for (int number = 1; number <= BALANCERS; number++) {
      SimulatedBalancerHost balancer = new SimulatedBalancerHost(setup, network, number, directory);
      resources.push(balancer);
      balancers.add(balancer);
    }
    vip = new VipMonitor(balancers);
    resources.push(vip);
    traffic = new MishapClientTraffic(clientHost, setup.farms());
    resources.push(traffic);
  }

  /** Builds a testbed. The caller must close the testbed even if {@link #start} fails. */
  static MishapTestbed create(TestbedSettings settings, Path directory)
      throws IOException, InterruptedException {
    Deque<AutoCloseable> resources = new ArrayDeque<>();
    try {
      return new MishapTestbed(settings, directory, resources);
    } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
      closeAll(resources);
      throw e;
    }
  }

  private static void configureRoutesAndAddresses(BalancerNetwork network)
      throws IOException, InterruptedException {
    List<NetworkNamespace> hosts = network.namespaces();
    String clientRouter = network.hosts().get(BALANCERS).address();
    for (NetworkNamespace balancer : hosts.subList(0, BALANCERS)) {
      balancer.run("ip", "route", "add", MishapFarms.CLIENT_NETWORK, "via", clientRouter);
    }
    NetworkNamespace clients = hosts.get(BALANCERS);
    clients.run("ip", "route", "add", "local", MishapFarms.CLIENT_NETWORK, "dev", "lo");
    // All simulated client addresses are local to the clients' host, and the balancers route to
    // them through that host. Set arp_announce = 2, so that the host's ARP requests carry its
    // interface address rather than a simulated client's address.
    clients.run("sh", "-c", "echo 2 >/proc/sys/net/ipv4/conf/all/arp_announce");
    for (String backend : MishapFarms.BACKENDS) {
      hosts.get(BALANCERS + 1).run("ip", "address", "add", backend + "/24", "dev", "eth0");
    }
  }

  /**
   * Boots the balancers and starts the clients that send continuous requests. Returns when every
   * member is healthy.
   */
  void start() throws IOException, InterruptedException {
    for (SimulatedBalancerHost balancer : balancers) {
      balancer.setUpNetworkAndStartServices();
    }
    boolean serving =
        ConditionPoller.until(
            START_LIMIT,
            () -> {
              List<StatusCommandResult> statuses = fetchAllStatuses();
              return statuses.stream().allMatch(StatusCommandResult::reportsHealthy)
                  && statuses.stream().anyMatch(StatusCommandResult::isActiveLeaderHoldingVip)
                  && traffic.probeClientsAndReturnFirstError().isEmpty();
            });
    traffic.start();
    if (!serving
        || new SimulatedOperator(this).applyRemediesUntilClusterRecovers(START_LIMIT).isEmpty()) {
      throw new IOException(
          "The new cluster did not become healthy. Clients: %s. Its logs are in %s.\n%s"
              .formatted(
                  traffic.probeClientsAndReturnFirstError().orElse("served"),
                  directory,
                  formatStatuses(fetchAllStatuses())));
    }
  }

  /** Waits until {@code status} exits with 0 on every member. Returns false on timeout. */
  boolean awaitAllMembersHealthy() throws IOException, InterruptedException {
    return ConditionPoller.until(
        START_LIMIT,
        () -> fetchAllStatuses().stream().allMatch(StatusCommandResult::reportsHealthy));
  }

  /** Returns the directory with each balancer's configuration files and logs. */
  Path directory() {
    return directory;
  }

  /** Returns the balancers in descending order of VRRP priority. */
  List<SimulatedBalancerHost> balancers() {
    return List.copyOf(balancers);
  }

  VipMonitor vipMonitor() {
    return vip;
  }

  MishapClientTraffic traffic() {
    return traffic;
  }

  NetworkNamespace backendHost() {
    return backendHost;
  }

  NetworkNamespace clientHost() {
    return clientHost;
  }

  /**
   * Requests the status of all members in parallel, so that a hung member does not delay the other
   * responses.
   */
  List<CompletableFuture<StatusCommandResult>> requestStatuses() {
    return balancers.stream()
        .map(
            balancer ->
                CompletableFuture.supplyAsync(() -> StatusCommandResult.fetchFrom(balancer), polls))
        .toList();
  }

  List<StatusCommandResult> fetchAllStatuses() {
    return requestStatuses().stream().map(CompletableFuture::join).toList();
  }

  /** Returns the balancer that the given status names as the leader, or empty if it names none. */
  Optional<SimulatedBalancerHost> findLeaderAccordingTo(StatusCommandResult status) {
    return balancers.stream().filter(each -> each.toString().equals(status.leader())).findFirst();
  }

  /** Returns the leader, followed by the standbys in descending order of VRRP priority. */
  List<SimulatedBalancerHost> fetchBalancersWithLeaderFirst() throws IOException {
    SimulatedBalancerHost leader =
        fetchAllStatuses().stream()
            .flatMap(status -> findLeaderAccordingTo(status).stream())
            .findFirst()
            .orElseThrow(() -> new IOException("No member reports a leader."));
    return balancers.stream().sorted(Comparator.comparing(each -> !each.equals(leader))).toList();
  }

  static String formatStatuses(List<StatusCommandResult> statuses) {
    return statuses.stream()
        .map(StatusCommandResult::describeStateAndWarnings)
        .collect(Collectors.joining("\n"));
  }

  /**
   * Discards the clients created during a round and deletes their xt_recent entries. A table holds
   * only 100 entries by default, so leftover entries would fill it and evict the entries of the
   * long-lived clients.
   */
  void discardTemporaryClientsAndXtRecentEntries() throws IOException, InterruptedException {
    Set<String> addresses = traffic.discardTemporaryClients();
    for (SimulatedBalancerHost balancer : balancers) {
      Void unused =
          balancer
              .namespace()
              .callInNamespace(
                  () -> {
                    deleteXtRecentEntries(addresses);
                    return null;
                  });
    }
  }

  private static void deleteXtRecentEntries(Set<String> addresses) throws IOException {
    for (String name : MishapFarms.RECENT_TABLES) {
      Path table = Path.of("/proc/thread-self/net/xt_recent", name);
      for (String row : Files.readAllLines(table)) {
        String address = row.substring("src=".length(), row.indexOf(' '));
        if (addresses.contains(address)) {
          Files.writeString(table, "-" + address + "\n", StandardOpenOption.WRITE);
        }
      }
    }
  }

  @Override
  public synchronized void close() {
    closeAll(resources);
  }

  private static void closeAll(Deque<AutoCloseable> resources) {
    while (!resources.isEmpty()) {
      try {
        resources.pop().close();
      } catch (Exception | AssertionError e) {
        System.err.println("mishap-drill: A part of the testbed could not be removed: " + e);
      }
    }
  }
}
