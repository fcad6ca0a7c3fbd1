package io.ssyncd.node.simulation;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.runtime.Simulator;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/** The hosts of one cluster, with the network between them and the default settings. */
final class Site {
  static final String VIP = "192.0.2.100";

  /** The resolution of the timers of Raft and VRRP. */
  private static final Duration TICK = Duration.ofMillis(50);

  enum Mode {
    STRICT_GATE,
    PRIORITY_GATE,
    /** keepalived checks only the proxy. */
    LEADERSHIP_FOLLOWS_VIP,
    /** A router sends clients to all balancers that pass the health check. */
    ACTIVE_ACTIVE;

    boolean hasTrackFile() {
      return this == STRICT_GATE || this == PRIORITY_GATE;
    }
  }

  final Simulator simulator;
  final ProxyKind proxies;
  final Mode mode;
  final List<Host> hosts = new ArrayList<>();
  final Oracle oracle;
  final LogModel log;
  final KeepalivedModel keepalived;
  private final Trace trace;

  /** The hosts that a partition separates from the others. */
  private Set<Host> cutOff = Set.of();

  private boolean cutsVrrp;
  boolean partitioned;

  Site(
      Simulator simulator,
      Trace trace,
      ProxyKind proxies,
      Mode mode,
      int balancers,
      int witnesses,
      Path directory) {
    this.simulator = simulator;
    this.trace = trace;
    this.proxies = proxies;
    this.mode = mode;
    for (int i = 0; i < balancers + witnesses; i++) {
      hosts.add(new Host(this, i, i >= balancers, directory));
    }
    this.oracle = new Oracle(this);
    this.log = new LogModel(this, oracle::onCommit);
    this.keepalived = new KeepalivedModel(this);
    tick();
  }

  private void tick() {
    simulator.after(TICK, this::tick);
    log.tick();
    if (mode != Mode.ACTIVE_ACTIVE) {
      keepalived.tick();
    }
    oracle.tick();
  }

  long nanos() {
    return simulator.nanos();
  }

  Random random() {
    return simulator.random();
  }

  void trace(String subject, String event) {
    trace.add(subject, event);
  }

  void trace(int client, String event) {
    trace.add(client, event);
  }

  Host host(String name) {
    return hosts.stream().filter(host -> host.name.equals(name)).findAny().orElseThrow();
  }

  List<Host> balancers() {
    return hosts.stream().filter(host -> !host.witness).toList();
  }

  /**
   * @param vrrpToo false if only the network for ssyncd's own traffic fails
   */
  void partition(List<Host> side, boolean vrrpToo) {
    trace("network", "cuts off " + side + (vrrpToo ? ", also for VRRP" : ""));
    cutOff = Set.copyOf(side);
    cutsVrrp = vrrpToo;
    partitioned = true;
  }

  void heal() {
    if (partitioned) {
      trace("network", "heals");
      partitioned = false;
    }
  }

  boolean isConnected(Host one, Host other) {
    return !partitioned || cutOff.contains(one) == cutOff.contains(other);
  }

  boolean sharesSegment(Host one, Host other) {
    return !cutsVrrp || isConnected(one, other);
  }

  /** Returns whether the daemons of two different hosts respond to each other now. */
  boolean canTalk(Host one, Host other) {
    return one.index != other.index
        && one.isDaemonActive()
        && other.isDaemonActive()
        && isConnected(one, other);
  }

  /** Returns the delay of one message, including a flush. One in fifty is slow. */
  Duration latency() {
    int limitMicros = random().nextInt(50) == 0 ? 200_000 : 3_000;
    return Duration.ofNanos(1_000L * random().nextInt(200, limitMicros));
  }

  NodeConfig configOf(Host host) {
    SortedMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
    for (Host each : hosts) {
      members.put(
          each.name,
          new LogConfig.MemberAddress("192.0.2." + (each.index + 1), 7777, each.witness));
    }
    boolean watchesVip = mode != Mode.ACTIVE_ACTIVE && !host.witness;
    return new NodeConfig(
            host.dataDirectory,
            new LogConfig(
                host.name,
                host.dataDirectory.resolve("log"),
                "simulation",
                members,
                LogModel.ELECTION_TIMEOUT,
                Duration.ofMillis(100),
                Durability.FSYNC),
            host.witness ? List.of() : List.of(proxies.feed()),
            new NodeConfig.Promotion(
                watchesVip ? List.of(vipAddress()) : List.of(),
                Optional.of(host.trackFile).filter(file -> watchesVip && mode.hasTrackFile()),
                NodeConfig.Promotion.DEADLINE,
                mode == Mode.STRICT_GATE ? NodeConfig.Gate.STRICT : NodeConfig.Gate.PRIORITY),
            NodeConfig.Limits.of(Map.of()),
            NodeConfig.DIGEST_EVERY,
            NodeConfig.Materialise.ON_PROMOTION,
            NodeConfig.CLOCK_LIMIT,
            List.of(),
            NodeConfig.COMMIT_INTERVAL)
        .withMaterialise(NodeConfig.Materialise.continuous(Set.of(proxies.feed().kind())));
  }

  private static InetAddress vipAddress() {
    try {
      return InetAddress.getByName(VIP);
    } catch (UnknownHostException e) {
      throw new AssertionError(e);
    }
  }
}
