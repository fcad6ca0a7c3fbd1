package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Builder for a test cluster. By default it has the members lb1, lb2 and lb3 on loopback, and no
 * farms, kernel tables, metrics or TLS. The election timeout is one second, twice the production
 * default, to tolerate busy build machines.
 */
public final class ClusterSpec {
  final Path directory;
  List<String> names = List.of("lb1", "lb2", "lb3");
  List<Host> hosts = List.of();
  final Map<String, Farm> farms = new LinkedHashMap<>();
  final List<String> lines = new ArrayList<>();
  final Map<String, List<String>> linesOf = new HashMap<>();
  final Map<String, String> environment = new HashMap<>();
  final Map<String, Map<String, String>> environmentOf = new HashMap<>();
  final Map<String, List<String>> configuredMembers = new HashMap<>();
  final Set<String> witnesses = new HashSet<>();
  boolean tls;
  boolean movableClocks;
  boolean slowPounds;
  Duration electionTimeout = Duration.ofSeconds(1);
  Duration heartbeat = Duration.ofMillis(200);

  private ClusterSpec(Path directory) {
    this.directory = directory;
  }

  /**
   * Starts a specification for a cluster with its files in {@code directory}. Keep the path short,
   * because Unix socket paths are limited in length.
   */
  public static ClusterSpec inDirectory(Path directory) {
    return new ClusterSpec(directory);
  }

  public ClusterSpec setMemberNames(String... members) {
    names = List.of(members);
    return this;
  }

  /** Makes the member a witness, which votes but never serves clients. */
  public ClusterSpec markAsWitness(String member) {
    witnesses.add(member);
    return this;
  }

  /**
   * Sets the members listed in one member's configuration file. By default all members are listed.
   */
  public ClusterSpec overrideConfiguredMembers(String memberToConfigure, String... listedMembers) {
    configuredMembers.put(memberToConfigure, List.of(listedMembers));
    return this;
  }

  /**
   * Sets the members' hosts, in the order of the member names. The default is loopback addresses.
   */
  public ClusterSpec onHosts(List<Host> memberHosts) {
    hosts = List.copyOf(memberHosts);
    return this;
  }

  /**
   * Adds a Pound farm to every member's configuration.
   *
   * @param farmSpec see {@link Farm#ofSpec}; for example, {@code 2x300} is one service with 2
   *     backends and a TTL of 300 s
   */
  public ClusterSpec addFarm(String name, String farmSpec) {
    try {
      return addFarm(Farm.ofSpec(name, farmSpec));
    } catch (PoundCfgException e) {
      throw new IllegalArgumentException(e);
    }
  }

  public ClusterSpec addFarm(Farm farm) {
    farms.put(farm.name(), farm);
    return this;
  }

  /** Enables replication of xt_recent tables, polled every 50 ms. */
  public ClusterSpec enableXtRecentReplication() {
    return addConfigLine("recent.enabled = true").addConfigLine("recent.interval = 50 ms");
  }

  /** Uses the production default election timeout of 500 ms. */
  public ClusterSpec useProductionElectionTimeout() {
    return electionTimeout(Duration.ofMillis(500));
  }

  /** Sets the election timeout, and sets the heartbeat interval to a fifth of it. */
  public ClusterSpec electionTimeout(Duration timeout) {
    electionTimeout = timeout;
    heartbeat = timeout.dividedBy(5);
    return this;
  }

  /** Enables TLS between members, with certificates from {@code ssyncd tls init}. */
  public ClusterSpec enableTls() {
    tls = true;
    return this;
  }

  /**
   * Gives each member a wall clock that {@link DaemonCluster#shiftClock} can shift. Check {@link
   * DaemonCluster#movableClocksUnavailableReason} first.
   */
  public ClusterSpec enableMovableClocks() {
    movableClocks = true;
    return this;
  }

  public ClusterSpec simulateRealPoundWriteLatency() {
    slowPounds = true;
    return this;
  }

  /**
   * Stops followers from continuously writing replicated records to their Pound and kernel. A
   * member then writes the records only when it becomes the leader.
   */
  public ClusterSpec disableStandbySync() {
    return addConfigLine("http.materialise = on-promotion")
        .addConfigLine("recent.materialise = on-promotion");
  }

  /**
   * Appends a setting, such as {@code http.delete-hold = 1 s}, to every member's configuration
   * file.
   */
  public ClusterSpec addConfigLine(String line) {
    lines.add("ssyncd." + line);
    return this;
  }

  public ClusterSpec addMemberConfigLine(String member, String line) {
    linesOf.computeIfAbsent(member, unused -> new ArrayList<>()).add("ssyncd." + line);
    return this;
  }

  public ClusterSpec setEnvironmentVariable(String name, String value) {
    environment.put(name, value);
    return this;
  }

  public ClusterSpec setMemberEnvironmentVariable(String member, String name, String value) {
    environmentOf.computeIfAbsent(member, unused -> new HashMap<>()).put(name, value);
    return this;
  }

  /** Writes the configuration files and returns the cluster without starting any process. */
  public DaemonCluster build() {
    return DaemonCluster.of(this);
  }
}
