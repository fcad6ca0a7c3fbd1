package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.testkit.BackendServers;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundSyncFrame;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * Three balancers, each in its own network namespace with ssyncd, Pound and keepalived. The VIP
 * follows the leader, as in the example in deploy/keepalived. A fourth namespace holds the clients
 * and the backends.
 */
final class FailoverBenchmarkCluster implements AutoCloseable {
  private static final int BALANCERS = 3;
  private static final int HTTP = 80;
  private static final int BACKEND_PORT = 8080;
  private static final int FIRST_BACKEND = 201;
  private static final int BACKENDS = 3;
  private static final int DAY_SECONDS = 86_400;

  private final BalancerNetwork network = BalancerNetwork.createWithBalancers(BALANCERS + 1);
  private final BackendServers servers = new BackendServers();
  private final Farm farm = farm();
  private final int sessions;
  private final DaemonCluster cluster;
  private final Map<TestClusterMember, HttpServingPound> pounds = new LinkedHashMap<>();
  private final Map<TestClusterMember, KeepalivedProcess> keepalived = new LinkedHashMap<>();
  private @Nullable TestClusterMember crashed;
  private boolean mayLackStandbySync;
  private UnpackedDistribution examples = UnpackedDistribution.currentBuild();

  /**
   * Creates the network and starts the backends. {@link #startAndAwaitFailoverReadiness} starts the
   * balancers.
   */
  FailoverBenchmarkCluster(Path directory, int sessions) throws IOException, InterruptedException {
    this.sessions = sessions;
    for (Farm.SimulatedBackend backend : service().backends()) {
      clientNamespace().run("ip", "addr", "add", backend.address() + "/24", "dev", "eth0");
      Void unused =
          clientNamespace()
              .callInNamespace(
                  () -> {
                    servers.start(backend);
                    return null;
                  });
    }
    Files.createDirectories(directory);
    ClusterSpec spec =
        SystemBench.baseClusterSpec(directory)
            .onHosts(network.hosts().subList(0, BALANCERS))
            .useProductionElectionTimeout()
            .addFarm(farm)
            .addConfigLine("promotion.gate = strict");
    KeepalivedExample.configureDaemonsToMonitorVip(spec);
    this.cluster = spec.build();
  }

  private static Farm farm() {
    List<Farm.SimulatedBackend> backends =
        IntStream.range(0, BACKENDS)
            .mapToObj(i -> BalancerNetwork.PREFIX + (FIRST_BACKEND + i))
            .map(address -> Farm.SimulatedBackend.of(address, BACKEND_PORT))
            .toList();
    Farm.SimulatedService service =
        new Farm.SimulatedService("web", SimulatorSessionType.COOKIE, "sid", DAY_SECONDS, backends);
    return new Farm(
        SystemBench.FARM, List.of(new Farm.SimulatedListener("0.0.0.0", HTTP, List.of(service))));
  }

  private Farm.SimulatedService service() {
    return farm.listeners().get(0).services().get(0);
  }

  private NetworkNamespace clientNamespace() {
    return network.namespaces().get(BALANCERS);
  }

  static String sessionCookie(int client) {
    return "client%07d".formatted(client);
  }

  static Farm.SimulatedBackend assignedBackend(Farm.SimulatedService service, int client) {
    return service.backends().get(client % BACKENDS);
  }

  /** Selects the ssyncd version that each daemon runs from its next start. */
  FailoverBenchmarkCluster useSsyncdVersion(UnpackedDistribution version) {
    mayLackStandbySync = true;
    cluster.members().forEach(member -> member.setInstalledDistribution(version));
    return this;
  }

  /** Selects the release of both the daemons and the keepalived example, before the start. */
  void install(UnpackedDistribution release) {
    examples = release;
    cluster.members().forEach(member -> member.setInstalledDistribution(release));
  }

  List<TestClusterMember> standbys() {
    return cluster.members().stream().filter(member -> !isServing(member)).toList();
  }

  /**
   * Restarts a member's daemon with another ssyncd version, while the member's Pound keeps running.
   * Waits until the member is healthy and some balancer serves clients.
   */
  void restartWithSsyncdVersion(TestClusterMember member, UnpackedDistribution version) {
    System.err.println("bench: " + member.name() + " gets " + version.home());
    int unused = member.stop();
    member.setInstalledDistribution(version);
    member.start();
    cluster.awaitThat(
        member.name() + " is healthy, and another one serves or it does",
        () ->
            member.runCtl("health").exitCode() == 0
                && cluster.members().stream().anyMatch(each -> isServing(each)));
  }

  /**
   * Starts all balancers and waits until both standbys are ready for a failover. Returns the
   * serving balancer.
   */
  TestClusterMember startAndAwaitFailoverReadiness() throws IOException, InterruptedException {
    for (TestClusterMember member : cluster.members()) {
      pounds.put(member, new HttpServingPound(network.namespaceOf(member), member, farm));
    }
    preloadSessions();
    cluster.start();
    KeepalivedExample.awaitJavaProcesses(cluster);
    Path file = examples.home().resolve("deploy/keepalived/vip-follows-leader.conf");
    KeepalivedExample example = new KeepalivedExample(Files.readString(file));
    for (TestClusterMember member : cluster.members()) {
      int priority = KeepalivedExample.EXAMPLE_PRIORITY - keepalived.size();
      KeepalivedProcess process =
          new KeepalivedProcess(
              network.namespaceOf(member), member.directory().resolve("keepalived"));
      keepalived.put(member, process);
      process.writeConfigFile(example.buildConfigText(member, priority)).start();
    }
    return awaitFailoverReadiness();
  }

  /** Restarts the running daemons with other Raft timers. Their Pounds keep their sessions. */
  void restartDaemonsWith(TimerSetting timers) throws IOException {
    timers.configure(cluster);
    List<TestClusterMember> running = cluster.runningMembers();
    for (TestClusterMember member : running) {
      // Without the VIP, a stopping daemon does not wait for a successor to take it.
      Objects.requireNonNull(keepalived.get(member)).stop();
    }
    running.forEach(TestClusterMember::stop);
    for (TestClusterMember member : running) {
      member.start();
      Objects.requireNonNull(keepalived.get(member)).start();
    }
  }

  /**
   * Starts the crashed balancer, if any, as after a reboot: without the VIP and with an empty
   * Pound.
   */
  void rebootCrashedBalancer() throws IOException, InterruptedException {
    TestClusterMember member = crashed;
    if (member == null) {
      return;
    }
    crashed = null;
    NetworkNamespace host = network.namespaceOf(member);
    host.run("ip", "addr", "flush", "dev", "eth0", "to", KeepalivedExample.VIP + "/32");
    KeepalivedExample.deleteRunFiles(member);
    network.reconnectToNetwork(member);
    pounds.put(member, new HttpServingPound(host, member, farm));
    member.start();
    Objects.requireNonNull(keepalived.get(member)).start();
  }

  TestClusterMember awaitServingBalancer() {
    return cluster.await(
        "a balancer that serves",
        () -> cluster.members().stream().filter(FailoverBenchmarkCluster::isServing).findFirst());
  }

  /** Waits until both standbys are ready for a failover, and returns the serving balancer. */
  TestClusterMember awaitFailoverReadiness() {
    return cluster.await(
        "a balancer that serves, and two that could",
        () ->
            cluster.members().stream()
                .filter(FailoverBenchmarkCluster::isServing)
                .filter(
                    leader ->
                        cluster.members().stream()
                            .allMatch(each -> each == leader || isStandbyInSync(each)))
                .findFirst());
  }

  /**
   * Writes all sessions directly into every Pound. The daemons read and replicate these sessions
   * when they start.
   */
  private void preloadSessions() throws IOException, InterruptedException {
    long now = System.currentTimeMillis() / 1000;
    List<PoundSyncFrame> frames =
        IntStream.range(0, sessions)
            .mapToObj(
                i ->
                    PoundSyncFrame.createWriteFrame(
                            farm.name(), 0, 0, i % BACKENDS, sessionCookie(i), now)
                        .withContent(
                            (assignedBackend(service(), i).address() + "\0")
                                .getBytes(StandardCharsets.US_ASCII)))
            .toList();
    ExecutorService threads = Executors.newFixedThreadPool(BALANCERS);
    try {
      List<Future<?>> all = new ArrayList<>();
      for (HttpServingPound pound : pounds.values()) {
        all.add(
            threads.submit(
                () -> {
                  pound.preloadSessions(frames);
                  return null;
                }));
      }
      for (Future<?> one : all) {
        Object unused = one.get();
      }
    } catch (ExecutionException e) {
      throw new IOException("a Pound was not filled", e);
    } finally {
      threads.shutdownNow();
    }
  }

  private static boolean isServing(TestClusterMember member) {
    return member
        .status()
        .filter(status -> status.path("state").asText().equals("INGESTING"))
        .filter(status -> status.path("keepalived").path("vip").asText().equals("here"))
        .isPresent();
  }

  /**
   * Returns whether the standby has replicated all sessions. Some ssyncd versions also write the
   * sessions continuously to the standby's own Pound. With such a version, those writes must be
   * complete and verified too.
   */
  private boolean isStandbyInSync(TestClusterMember standby) {
    return standby
        .status()
        .filter(s -> s.path("sessions").path("http").path(farm.name()).asInt() >= sessions)
        .filter(FailoverBenchmarkCluster::areAllMembersReady)
        .filter(
            s ->
                isPoundInSync(s)
                    || (mayLackStandbySync && s.path("materialise").path("sinks").isEmpty()))
        .isPresent();
  }

  /** Earlier releases report no readiness, and count as ready. */
  private static boolean areAllMembersReady(JsonNode status) {
    return StreamSupport.stream(status.path("members").spliterator(), false)
        .allMatch(member -> member.path("readiness").path("state").asText("ready").equals("ready"));
  }

  private static boolean isPoundInSync(JsonNode status) {
    return findPoundWriteStatus(status.path("sinks")).path("state").asText().equals("VERIFIED")
        && findPoundWriteStatus(status.path("materialise").path("sinks"))
                .path("lagEntries")
                .asInt(1)
            == 0;
  }

  private static JsonNode findPoundWriteStatus(JsonNode writeStatuses) {
    return StreamSupport.stream(writeStatuses.spliterator(), false)
        .filter(sink -> sink.path("kind").asText().equals("http"))
        .findFirst()
        .orElse(MissingNode.getInstance());
  }

  SimulatedClientTraffic startClients(Duration timeout) throws IOException, InterruptedException {
    InetSocketAddress vip = new InetSocketAddress(KeepalivedExample.VIP, HTTP);
    return new SimulatedClientTraffic(clientNamespace(), vip, service(), sessions, timeout);
  }

  /**
   * Simulates a host crash: cuts the member's network link and kills its keepalived, daemon and
   * Pound.
   */
  void crash(TestClusterMember member) throws IOException, InterruptedException {
    crashed = member;
    network.disconnectFromNetwork(member);
    Objects.requireNonNull(keepalived.get(member)).kill();
    member.kill();
    Objects.requireNonNull(pounds.get(member)).close();
  }

  /**
   * Waits until a new leader serves clients. Returns the JSON description of this failover, which
   * is the newest entry of the {@code failovers} array in the new leader's status.
   */
  JsonNode awaitFailoverReport() {
    return cluster.await(
        "another balancer that serves",
        () ->
            cluster.runningMembers().stream()
                .filter(FailoverBenchmarkCluster::isServing)
                .flatMap(member -> member.status().stream())
                .map(status -> status.path("failovers").path(0))
                .filter(change -> change.path("ingestingMs").isNumber())
                .findFirst());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    keepalived.values().forEach(KeepalivedProcess::close);
    pounds.values().forEach(HttpServingPound::close);
    cluster.close();
    servers.close();
    network.close();
  }
}
