package io.ssyncd.node;

import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LoopbackCluster;
import io.ssyncd.log.LoopbackLog;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.table.SessionTable;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;

/** A cluster of nodes on a {@link LoopbackCluster}, with fake proxies and fake IP addresses. */
public final class TestCluster implements AutoCloseable {
  public static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(30);
  public static final Feed F1 = Feed.farm("f1");
  static final Feed F2 = Feed.farm("f2");

  /**
   * Keeps the leader that a test chose. On a busy host, class loading alone can stall it for 1.5 s.
   */
  private static final Duration NEVER_STALLED = Duration.ofDays(1);

  public final LoopbackCluster log;
  public final Map<String, SyncNode> nodes = new HashMap<>();
  public final Map<String, LoopbackLog> logs = new HashMap<>();
  public final Map<String, ScriptedEndpoint.Host> hosts = new HashMap<>();

  /** The IP addresses assigned to each host, by member name. */
  public final Map<String, Set<InetAddress>> addresses = new HashMap<>();

  private final Path directory;
  public List<Feed> feeds = List.of(F1);
  public List<Kind> order = List.of(Kind.HTTP, Kind.RECENT);

  /** Creates the additional replicated services of a node, given the member name. */
  public Function<String, List<ClusterService>> services = name -> List.of();

  /**
   * Creates the endpoint factories of a node, given the member name. The endpoints are fakes unless
   * a test supplies real ones.
   */
  public Function<String, List<EndpointFactory>> endpoints =
      name -> Arrays.stream(Kind.values()).map(hosts.get(name)::factory).toList();

  /** Creates the view that a node has of its host's network, given the member name. */
  public Function<String, VipWatch.HostNetworkState> network =
      name -> addresses.get(name)::contains;

  public List<InetAddress> vip = List.of();
  public Function<String, NodeConfig.Probes> probes = name -> NodeConfig.Probes.NONE;
  boolean usesTrackFile = true;
  NodeTuning tuning = tuning();
  boolean follow;
  boolean usesNotifyFifo;
  Duration holdDown = Duration.ofMillis(60);
  Duration deadline = Duration.ofSeconds(10);
  public NodeConfig.Gate gate = NodeConfig.Gate.PRIORITY;
  Duration commitInterval = NodeConfig.COMMIT_INTERVAL;
  Duration digestEvery = Duration.ofDays(1);
  public NodeConfig.Materialise materialise = NodeConfig.Materialise.ON_PROMOTION;
  public NodeConfig.Limits limits = new NodeConfig.Limits(1_000_000, 1_000_000);

  public TestCluster(Path directory, String... names) {
    this.directory = directory;
    this.log = new LoopbackCluster(directory, names);
    for (String name : names) {
      hosts.put(name, new ScriptedEndpoint.Host(MemberRuntime.system()));
      addresses.put(name, ConcurrentHashMap.newKeySet());
    }
  }

  /** Returns timing settings that are short enough for tests. */
  public static NodeTuning tuning() {
    return tuning(Duration.ofMillis(100));
  }

  static NodeTuning tuning(Duration transferPause) {
    return tuning(transferPause, Duration.ofMillis(60));
  }

  /** Returns test timing settings with the given maximum age of a member status message. */
  static NodeTuning tuningWithStatusMaxAge(Duration statusMaxAge) {
    return tuning(Duration.ofMillis(100), statusMaxAge);
  }

  private static NodeTuning tuning(Duration transferPause, Duration statusMaxAge) {
    return tuning(transferPause, statusMaxAge, Duration.ofSeconds(10), NodeTuning.MAX_RECORD_BYTES);
  }

  /** Returns test timing settings in which operator commands time out after 100 ms. */
  static NodeTuning tuningWithShortCommandTimeout() {
    return tuning(
        Duration.ofMillis(100),
        Duration.ofMillis(60),
        Duration.ofMillis(100),
        NodeTuning.MAX_RECORD_BYTES);
  }

  static NodeTuning tuningWithMaxRecordBytes(long bytes) {
    return tuning(Duration.ofMillis(100), Duration.ofMillis(60), Duration.ofSeconds(10), bytes);
  }

  /** Returns test timing settings in which only a handover sends probes. */
  static NodeTuning tuningWithoutPeriodicProbes() {
    return tuning(
        Duration.ofMillis(20),
        Duration.ofDays(1),
        NEVER_STALLED,
        Duration.ofMillis(100),
        Duration.ofMillis(60),
        Duration.ofSeconds(10),
        NodeTuning.MAX_RECORD_BYTES);
  }

  /**
   * Returns test timing settings in which a stalled leader hands over, as it does in production.
   */
  static NodeTuning tuningWithStallDetection() {
    return tuning(
        Duration.ofMillis(20),
        Duration.ofMillis(60),
        NodeTuning.defaults().minStallTime(),
        Duration.ofMillis(100),
        Duration.ofMillis(60),
        Duration.ofSeconds(10),
        NodeTuning.MAX_RECORD_BYTES);
  }

  static NodeTuning tuningWithVipPollInterval(Duration interval) {
    return tuning(
        interval,
        Duration.ofMillis(60),
        NEVER_STALLED,
        Duration.ofMillis(100),
        Duration.ofMillis(60),
        Duration.ofSeconds(10),
        NodeTuning.MAX_RECORD_BYTES);
  }

  private static NodeTuning tuning(
      Duration transferPause, Duration statusMaxAge, Duration commandTimeout, long maxRecordBytes) {
    return tuning(
        Duration.ofMillis(20),
        Duration.ofMillis(60),
        NEVER_STALLED,
        transferPause,
        statusMaxAge,
        commandTimeout,
        maxRecordBytes);
  }

  private static NodeTuning tuning(
      Duration vipPollInterval,
      Duration probeInterval,
      Duration minStallTime,
      Duration transferPause,
      Duration statusMaxAge,
      Duration commandTimeout,
      long maxRecordBytes) {
    return new NodeTuning(
        vipPollInterval,
        Duration.ofMillis(1),
        transferPause,
        Duration.ofMillis(20),
        statusMaxAge,
        Duration.ofMillis(10),
        Duration.ofMillis(50),
        Duration.ofMillis(5),
        Duration.ofMillis(50),
        Duration.ofSeconds(30),
        Duration.ofMillis(500),
        Duration.ofSeconds(3),
        commandTimeout,
        Duration.ofMillis(50),
        probeInterval,
        minStallTime,
        maxRecordBytes);
  }

  /** Returns an upgrade gate that admits the entry formats that all releases can read. */
  public static RollingUpgradeGate gate(
      MemberRuntime runtime, ReplicatedLog log, SessionTable table) {
    ClusterMemberView members =
        new ClusterMemberView(runtime, log, "a", Duration.ZERO, NodeConfig.CLOCK_LIMIT);
    return new RollingUpgradeGate(runtime, members, table, List.of());
  }

  public NodeConfig config(String name) {
    return new NodeConfig(
        directory.resolve(name),
        log.config(name),
        feeds,
        new NodeConfig.Promotion(
            order,
            vip,
            usesTrackFile ? Optional.of(trackFile(name)) : Optional.empty(),
            deadline,
            gate,
            new NodeConfig.Following(leadershipFollowsVip(), fifo(name), List.of(), holdDown),
            probes.apply(name)),
        limits,
        digestEvery,
        materialise,
        NodeConfig.CLOCK_LIMIT,
        List.of(),
        commitInterval);
  }

  /**
   * Returns whether leadership follows the VIP. Uses the configuration file's default unless the
   * test enables the option.
   */
  private boolean leadershipFollowsVip() {
    return follow || !vip.isEmpty() && !usesTrackFile;
  }

  /** Returns the path of a node's keepalived notify FIFO, or empty if the test uses none. */
  Optional<Path> fifo(String name) {
    return usesNotifyFifo ? Optional.of(directory.resolve(name + ".fifo")) : Optional.empty();
  }

  public Path trackFile(String name) {
    return directory.resolve("track").resolve(name);
  }

  public String readTrackValue(String name) {
    try {
      return Files.readString(trackFile(name)).strip();
    } catch (java.io.IOException e) {
      return "";
    }
  }

  public SyncNode start(String name) throws LogRefusedException {
    LoopbackLog own = log.log(name);
    SyncNode node =
        new SyncNode(
            MemberRuntime.system(),
            config(name),
            own,
            name.startsWith("w") ? List.of() : endpoints.apply(name),
            services.apply(name),
            tuning,
            network.apply(name));
    node.start();
    logs.put(name, own);
    nodes.put(name, node);
    return node;
  }

  /**
   * Starts all members, and waits until each has checked its feeds and published the result. A
   * Pound that the test stops afterwards therefore counts as failed, not as stopped on purpose.
   */
  public TestCluster startAll() throws LogRefusedException {
    for (String name : hosts.keySet().stream().sorted().toList()) {
      start(name);
    }
    for (String name : hosts.keySet()) {
      List<String> expected =
          name.startsWith("w")
              ? List.of()
              : feeds.stream().map(WarningSubjectNames::subjectForFeed).toList();
      awaitPublishedReadiness(
          name, readiness -> readiness.subjects().keySet().containsAll(expected));
    }
    return this;
  }

  /** Waits for the status message by which the other members judge the named one. */
  void awaitPublishedReadiness(String name, Predicate<MemberReadiness> condition) {
    await("the published readiness of " + name)
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(2))
        .until(
            () ->
                logs.get(name).members().stream()
                    .filter(member -> member.name().equals(name))
                    .map(member -> MemberStatusCodec.decode(member.notice()))
                    .anyMatch(message -> message != null && condition.test(message.readiness())));
  }

  public SyncNode node(String name) {
    return nodes.get(name);
  }

  /**
   * Waits until the member has opened an endpoint for the feed, and returns the most recent one.
   */
  ScriptedEndpoint endpoint(String name, Feed feed) {
    if (hosts.get(name).latest(feed) == null) {
      await().atMost(AWAIT_TIMEOUT).until(() -> hosts.get(name).latest(feed) != null);
    }
    return hosts.get(name).latest(feed);
  }

  public ScriptedEndpoint farmEndpoint(String name) {
    return endpoint(name, F1);
  }

  public void awaitState(String name, NodeState state) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(2))
        .until(() -> node(name).status().state() == state);
  }

  /** Elects a member and waits until it replicates local changes. */
  public void electAndAwaitIngest(String name) {
    log.elect(name);
    awaitState(name, NodeState.INGESTING);
  }

  public void awaitSessionCount(String name, int sessions) {
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(2))
        .until(() -> node(name).table().count(Kind.HTTP) == sessions);
  }

  public void awaitSessionCountOnAll(int sessions) {
    nodes.keySet().forEach(name -> awaitSessionCount(name, sessions));
  }

  public boolean hasWarning(String name, WarningCode code) {
    return node(name).status().warnings().stream().anyMatch(w -> w.code().equals(code.word()));
  }

  public static HttpSession session(String key, long at) {
    return ScriptedEndpoint.session("f1", key, at);
  }

  public void stop(String name) {
    nodes.remove(name).close();
  }

  @Override
  public void close() {
    for (ScriptedEndpoint.Host host : hosts.values()) {
      host.opened.values().forEach(all -> all.forEach(TestCluster::releaseGates));
    }
    log.refuseTransfers(false);
    nodes.values().forEach(SyncNode::close);
    log.close();
  }

  private static void releaseGates(ScriptedEndpoint endpoint) {
    if (endpoint.gate != null) {
      endpoint.gate.complete(null);
    }
    if (endpoint.midWriteGate != null) {
      endpoint.midWriteGate.complete(null);
    }
    if (endpoint.closeGate != null) {
      endpoint.closeGate.complete(null);
    }
  }
}
