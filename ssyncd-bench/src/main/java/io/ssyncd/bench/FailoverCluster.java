package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SessionType;
import io.ssyncd.testkit.BackendServers;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Distribution;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.Member;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.SyncFrame;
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

/**
 * Three balancers, each in its own network namespace with ssyncd, Pound and keepalived. The VIP
 * follows the leader, as in the example in deploy/keepalived. A fourth namespace holds the clients
 * and the backends.
 */
final class FailoverCluster implements AutoCloseable {
  private static final int BALANCERS = 3;
  private static final int HTTP = 80;
  private static final int BACKEND_PORT = 8080;
  private static final int FIRST_BACKEND = 201;
  private static final int BACKENDS = 3;
  private static final int DAY_SECONDS = 86_400;

  private final BalancerNetwork network = BalancerNetwork.of(BALANCERS + 1);
  private final BackendServers servers = new BackendServers();
  private final Farm farm = farm();
  private final int sessions;
  private final Cluster cluster;
  private final Map<Member, ServingPound> pounds = new LinkedHashMap<>();
  private final Map<Member, KeepalivedProcess> keepalived = new LinkedHashMap<>();

  /** Creates the network and starts the backends. {@link #start} starts the balancers. */
  FailoverCluster(Path directory, int sessions) throws IOException, InterruptedException {
    this.sessions = sessions;
    for (Farm.Backend backend : service().backends()) {
      outside().run("ip", "addr", "add", backend.content() + "/24", "dev", "eth0");
      Void unused =
          outside()
              .call(
                  () -> {
                    servers.start(backend);
                    return null;
                  });
    }
    Files.createDirectories(directory);
    ClusterSpec spec =
        SystemBench.spec(directory)
            .on(network.hosts().subList(0, BALANCERS))
            .defaultElectionTimeout()
            .farm(farm)
            .line("promotion.gate = strict");
    KeepalivedExample.watchedBy(spec);
    this.cluster = spec.build();
  }

  private static Farm farm() {
    List<Farm.Backend> backends =
        IntStream.range(0, BACKENDS)
            .mapToObj(i -> BalancerNetwork.PREFIX + (FIRST_BACKEND + i))
            .map(address -> Farm.Backend.of(address, BACKEND_PORT))
            .toList();
    Farm.Service service =
        new Farm.Service("web", SessionType.COOKIE, "sid", DAY_SECONDS, backends);
    return new Farm(
        SystemBench.FARM, List.of(new Farm.Listener("0.0.0.0", HTTP, List.of(service))));
  }

  private Farm.Service service() {
    return farm.listeners().get(0).services().get(0);
  }

  private NetworkNamespace outside() {
    return network.namespaces().get(BALANCERS);
  }

  /** Returns the session cookie value of the client with this number. */
  static String key(int client) {
    return "client%07d".formatted(client);
  }

  /** Returns the backend to which the client's session is assigned. */
  static Farm.Backend backend(Farm.Service service, int client) {
    return service.backends().get(client % BACKENDS);
  }

  /** Selects the release that all daemons run from their next start. */
  FailoverCluster of(Distribution release) {
    cluster.members().forEach(member -> member.install(release));
    return this;
  }

  /** Returns the balancers that are not serving clients. */
  List<Member> standbys() {
    return cluster.members().stream().filter(member -> !serves(member)).toList();
  }

  /**
   * Restarts a member's daemon with another release while its Pound keeps running. Waits until the
   * member is healthy and some balancer serves clients.
   */
  void exchange(Member member, Distribution release) {
    System.err.println("bench: " + member.name() + " gets " + release.home());
    int unused = member.stop();
    member.install(release);
    member.start();
    cluster.awaitThat(
        member.name() + " is healthy, and another one serves or it does",
        () ->
            member.ctl("health").exit() == 0
                && cluster.members().stream().anyMatch(each -> serves(each)));
  }

  /**
   * Starts all balancers and waits until both standbys are ready for a failover. Returns the
   * serving balancer.
   */
  Member start() throws IOException, InterruptedException {
    for (Member member : cluster.members()) {
      pounds.put(member, new ServingPound(network.of(member), member, farm));
    }
    fill();
    cluster.start();
    Path file = Distribution.built().home().resolve("deploy/keepalived/vip-follows-leader.conf");
    KeepalivedExample example = new KeepalivedExample(Files.readString(file));
    for (Member member : cluster.members()) {
      int priority = KeepalivedExample.HIGHEST - keepalived.size();
      KeepalivedProcess process =
          new KeepalivedProcess(network.of(member), member.directory().resolve("keepalived"));
      keepalived.put(member, process);
      process.configure(example.of(member, priority)).start();
    }
    return cluster.await(
        "a balancer that serves, and two that could",
        () ->
            cluster.members().stream()
                .filter(FailoverCluster::serves)
                .filter(
                    leader ->
                        cluster.members().stream()
                            .allMatch(each -> each == leader || isCurrent(each)))
                .findFirst());
  }

  /**
   * Writes all sessions directly into every Pound, from which the daemons ingest them after their
   * start.
   */
  private void fill() throws IOException, InterruptedException {
    long now = System.currentTimeMillis() / 1000;
    List<SyncFrame> frames =
        IntStream.range(0, sessions)
            .mapToObj(
                i ->
                    SyncFrame.write(farm.name(), 0, 0, i % BACKENDS, key(i), now)
                        .withContent(
                            (backend(service(), i).content() + "\0")
                                .getBytes(StandardCharsets.US_ASCII)))
            .toList();
    ExecutorService threads = Executors.newFixedThreadPool(BALANCERS);
    try {
      List<Future<?>> all = new ArrayList<>();
      for (ServingPound pound : pounds.values()) {
        all.add(
            threads.submit(
                () -> {
                  pound.fill(frames);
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

  private static boolean serves(Member member) {
    return member
        .status()
        .filter(status -> status.path("state").asText().equals("INGESTING"))
        .filter(status -> status.path("keepalived").path("vip").asText().equals("here"))
        .isPresent();
  }

  /**
   * Returns whether the standby has replicated all sessions and, if its release supports standby
   * sync, has written them to its Pound and verified them.
   */
  private boolean isCurrent(Member standby) {
    return standby
        .status()
        .filter(s -> s.path("sessions").path("http").path(farm.name()).asInt() >= sessions)
        .filter(s -> s.path("materialise").path("sinks").isEmpty() || isWritten(s))
        .isPresent();
  }

  private static boolean isWritten(JsonNode status) {
    return http(status.path("sinks")).path("state").asText().equals("VERIFIED")
        && http(status.path("materialise").path("sinks")).path("lagEntries").asInt(1) == 0;
  }

  private static JsonNode http(JsonNode sinks) {
    return StreamSupport.stream(sinks.spliterator(), false)
        .filter(sink -> sink.path("kind").asText().equals("http"))
        .findFirst()
        .orElse(MissingNode.getInstance());
  }

  /** Starts clients that send continuous requests to the VIP. */
  FailoverClients clients(Duration patience) throws IOException, InterruptedException {
    InetSocketAddress vip = new InetSocketAddress(KeepalivedExample.VIP, HTTP);
    return new FailoverClients(outside(), vip, service(), sessions, patience);
  }

  /**
   * Simulates a host crash: cuts the member's network link and kills its keepalived, daemon and
   * Pound.
   */
  void die(Member member) throws IOException, InterruptedException {
    network.isolate(member);
    Objects.requireNonNull(keepalived.get(member)).kill();
    member.kill();
    Objects.requireNonNull(pounds.get(member)).close();
  }

  /**
   * Waits until a new leader serves clients. Returns the latest entry of {@code failovers} in that
   * leader's status.
   */
  JsonNode awaitNext() {
    return cluster.await(
        "another balancer that serves",
        () ->
            cluster.running().stream()
                .filter(FailoverCluster::serves)
                .flatMap(member -> member.status().stream())
                .map(status -> status.path("failovers").path(0))
                .filter(change -> change.path("ingestingMs").isNumber())
                .findFirst());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    keepalived.values().forEach(KeepalivedProcess::close);
    pounds.values().forEach(ServingPound::close);
    cluster.close();
    servers.close();
    network.close();
  }
}
