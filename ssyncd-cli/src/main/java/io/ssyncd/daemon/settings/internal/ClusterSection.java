package io.ssyncd.daemon.settings.internal;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;

import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.MemberName;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Reads the configuration section {@code cluster}: the members, their transport and the Raft log
 * settings.
 */
final class ClusterSection {
  static final SettingGroup SETTINGS = new SettingGroup("cluster");

  private static final Setting<String> NAME =
      SETTINGS.add(
          Setting.text("name", "ssyncd"),
          "Sets the cluster's name. Connections from members with a different cluster name are"
              + " refused.");
  private static final Setting<String> ADDRESS =
      SETTINGS.add(
          Setting.requiredText("members.NAME.address").withType("HOST:PORT"),
          Reload.REPLICATION,
          "Sets the address on which the member NAME listens for Raft traffic. The section"
              + " cluster.members defines the membership only when the cluster first starts. Once"
              + " the cluster has started, editing that section does not change the membership. Use"
              + " the command ssyncdctl member to add or remove members.");
  private static final Setting<Boolean> WITNESS =
      SETTINGS.add(
          Setting.bool("members.NAME.witness", false),
          Reload.REPLICATION,
          "Chooses whether the member NAME is a witness, which votes but never serves traffic. A"
              + " witness lets a cluster with two balancers keep its quorum when one fails.");
  private static final Setting<RaftTimers> TIMERS =
      SETTINGS.add(
          Setting.word("timers", RaftTimers.STANDARD),
          "Chooses how quickly a failed leader is replaced. The value short sets"
              + " cluster.election-timeout to 150 ms and cluster.heartbeat to 30 ms; leave those"
              + " two keys unset. With short timers, a leader that pauses for 150 ms can lose its"
              + " leadership.");
  private static final Setting<Duration> ELECTION_TIMEOUT =
      SETTINGS.add(
          timer("election-timeout", timers -> timers.electionTimeout, ofMillis(100), ofMinutes(1)),
          "Sets how long followers wait without contact from the leader before they elect a new"
              + " leader.");
  private static final Setting<Duration> HEARTBEAT =
      SETTINGS.add(
          timer("heartbeat", timers -> timers.heartbeat, ofMillis(10), ofSeconds(20)),
          "Sets the interval between the leader's heartbeats. It must be at most half of"
              + " cluster.election-timeout.");
  static final Setting<Long> MIN_FREE =
      SETTINGS.add(
          ConfigSection.size("min-free", AtomixTuning.DEFAULT_MIN_FREE_BYTES, 1L << 20, 1L << 40),
          "Sets the minimum free space on the file system of data-dir. If less space is free, the"
              + " member gives up leadership and pauses its Raft log until space is freed. If less"
              + " than twice this amount is free, ssyncdctl status shows a warning, and the member"
              + " fetches no contents of file sets.");
  private static final Setting<Optional<LogConfig.MemberAddress>> LISTEN =
      SETTINGS.add(
          Setting.text("listen", "").map(ClusterSection::parseAddress),
          "Sets the local HOST:PORT, such as 0.0.0.0:7777, on which this member accepts connections"
              + " from other members. Set it if this member's address in cluster.members belongs to"
              + " a NAT gateway or a proxy. By default, the member listens on that address.");
  private static final Setting<List<AddressRange>> ALLOW =
      SETTINGS.add(
          Setting.list("allow").map(ClusterSection::parseRanges),
          "Lists CIDR ranges, such as 10.0.0.0/24, that may connect to the Raft port in addition to"
              + " the members' own addresses. They also apply to data.port. Allow all addresses"
              + " (0.0.0.0/0 and ::/0) only with TLS.");
  static final Setting<Path> KEY_FILE =
      SETTINGS.add(
          Setting.path("key-file", ""),
          "Names the file with the shared key that authenticates members when TLS is disabled."
              + " Without this key, any local user on a member's host can impersonate that member."
              + " The file must have at least 32 bytes (openssl rand -hex 32), be identical on all"
              + " members, and be readable only by the daemon's user. A member that has a shared"
              + " key cannot communicate with a member that has none. To add a key to a running"
              + " cluster, restart the members one at a time, the leader last. During this"
              + " procedure, a cluster of three loses its quorum while the second member restarts."
              + " The two running members cannot communicate then, because only one of them has the"
              + " key.");
  static final Setting<Duration> DIGEST_INTERVAL =
      SETTINGS.add(
          Setting.duration("digest-interval", NodeConfig.DIGEST_EVERY, ofSeconds(1), ofDays(1)),
          "Sets how often the members compare digests of their replicated state to detect"
              + " differences. The comparison runs while the state is changing.");
  static final Setting<Duration> COMMIT_INTERVAL =
      SETTINGS.add(
          Setting.duration("commit-interval", NodeConfig.COMMIT_INTERVAL, ZERO, ofMillis(250)),
          "Sets how long a busy leader collects changes before it commits them together. A longer"
              + " interval uses less CPU time, but a crash of the leader also loses the sessions"
              + " created during the last interval. A change after a quiet period is committed at"
              + " once, and so is a backlog of 4,096 changes in one farm.");
  static final Setting<Duration> CLOCK_LIMIT =
      SETTINGS.add(
          Setting.duration("clock-limit", NodeConfig.CLOCK_LIMIT, ofMillis(1), ofHours(1)),
          "Sets the largest tolerated difference between this host's clock and another member's"
              + " clock. If the difference is larger, ssyncdctl status shows a warning.");

  private ClusterSection() {}

  /**
   * Reads and validates the configuration section {@code cluster}.
   *
   * @param memberName this member's name
   * @param warnings receives warnings about valid but risky settings
   * @return the Raft log's settings, or empty if {@code memberName} is not in the member list. In
   *     that case a configuration error has been recorded.
   */
  static Optional<LogConfig> read(
      ConfigSection rootSection, String memberName, Path dataDir, List<Warning> warnings) {
    ConfigSection cluster = rootSection.section("cluster");
    String name = NAME.read(cluster);
    SortedMap<String, LogConfig.MemberAddress> members = readMembers(cluster);
    RaftTimers timers = TIMERS.read(cluster);
    Duration election = ELECTION_TIMEOUT.read(cluster);
    Duration heartbeat = HEARTBEAT.read(cluster);
    // Older example files set both timers explicitly, which would silently cancel the short timers.
    if (timers == RaftTimers.SHORT
        && !(election.equals(timers.electionTimeout) && heartbeat.equals(timers.heartbeat))) {
      TIMERS.reject(
          cluster,
          "is short, which means an election timeout of %d ms and a heartbeat of %d ms; remove any cluster.election-timeout or cluster.heartbeat with another value"
              .formatted(timers.electionTimeout.toMillis(), timers.heartbeat.toMillis()));
    } else if (heartbeat.multipliedBy(2).compareTo(election) > 0) {
      HEARTBEAT.reject(
          cluster,
          ("must be at most half of cluster.election-timeout, but they are %d ms and %d ms; change"
                  + " one of them, or replace both with cluster.timers = short")
              .formatted(heartbeat.toMillis(), election.toMillis()));
    }
    // The caller uses this value. Reading it here keeps it from being reported as unknown.
    MIN_FREE.read(cluster);
    List<AddressRange> allow = ALLOW.read(cluster);
    Optional<LogConfig.MemberAddress> listen = LISTEN.read(cluster);
    Optional<MemberName> self =
        SettingsFile.isValidClusterOrMemberName(name) && members.containsKey(memberName)
            ? Optional.of(new MemberName(name, memberName))
            : Optional.empty();
    Optional<SharedKey> key = TransportSecuritySettings.readSharedKey(cluster);
    Optional<TlsFiles> tls =
        new TransportSecuritySettings(warnings)
            .readTls(cluster, TransportSecuritySettings.allAddresses(members, listen), self);
    if (!SettingsFile.isValidClusterOrMemberName(name)) {
      NAME.reject(
          cluster,
          "must consist of 1 to 63 letters, digits, dots, hyphens and underscores, not \""
              + name
              + "\"");
    }
    cluster.reportUnknownKeys();
    if (!memberName.isEmpty() && !members.isEmpty() && !members.containsKey(memberName)) {
      SettingsFile.NODE.reject(
          rootSection, "must be one of the names in cluster.members: " + members.keySet());
    }
    if (!members.containsKey(memberName)) {
      return Optional.empty();
    }
    LogConfig base =
        new LogConfig(
                memberName,
                dataDir.resolve("log"),
                name,
                members,
                election,
                heartbeat,
                Durability.FSYNC)
            .withAllow(allow);
    LogConfig plain = listen.map(base::withListen).orElse(base);
    return Optional.of(
        tls.map(plain::withTls).or(() -> key.map(plain::withKey)).orElseGet(plain::withPlainText));
  }

  /** Declares a Raft timer, whose default depends on {@link #TIMERS}. */
  private static Setting<Duration> timer(
      String name, Function<RaftTimers, Duration> fallback, Duration min, Duration max) {
    return Setting.duration(name, fallback.apply(RaftTimers.STANDARD), min, max)
        .withParser(
            (cluster, key) ->
                cluster.duration(key, fallback.apply(TIMERS.read(cluster)), min, max));
  }

  private static Optional<LogConfig.MemberAddress> parseAddress(
      KindSettings cluster, String key, String text) {
    Optional<HostPort> address = HostPort.parse(text, 1);
    if (address.isEmpty() && !text.isEmpty()) {
      cluster.wrong(key, HostPort.EXPECTED + ", not \"" + text + "\"");
    }
    return address.map(at -> new LogConfig.MemberAddress(at.host(), at.port()));
  }

  private static List<AddressRange> parseRanges(
      KindSettings cluster, String key, List<String> texts) {
    List<AddressRange> ranges = new ArrayList<>();
    for (String range : texts) {
      try {
        ranges.add(AddressRange.parse(range));
      } catch (IllegalArgumentException e) {
        cluster.wrong(key, "must be a list of CIDR ranges such as 10.0.0.0/24; " + e.getMessage());
      }
    }
    return ranges;
  }

  private static SortedMap<String, LogConfig.MemberAddress> readMembers(ConfigSection cluster) {
    SortedMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
    if (!cluster.has("members")) {
      cluster.required("members");
      return members;
    }
    ConfigSection named = cluster.section("members");
    if (named.present() && named.names().isEmpty()) {
      cluster.wrong("members", "is empty; add members such as lb1 { address = \"10.0.0.1:7777\" }");
    }
    for (String name : named.names()) {
      if (!SettingsFile.isValidClusterOrMemberName(name)) {
        named.wrong(
            name,
            "is not a valid member name; use up to 63 letters, digits, dots, hyphens and"
                + " underscores");
        continue;
      }
      ConfigSection member = named.section(name);
      String address = ADDRESS.read(member);
      boolean witness = WITNESS.read(member);
      member.reportUnknownKeys();
      parseAddress(member, ADDRESS.key(), address)
          .ifPresent(
              at -> members.put(name, new LogConfig.MemberAddress(at.host(), at.port(), witness)));
    }
    if (members.size() > LogConfig.MAX_MEMBERS) {
      cluster.wrong(
          "members", "has more than the maximum of " + LogConfig.MAX_MEMBERS + " members");
      members.clear();
    }
    checkAddressesDistinct(named, members);
    if (!members.isEmpty() && members.values().stream().allMatch(m -> m.witness())) {
      cluster.wrong("members", "contains only witnesses; at least one member must be a balancer");
    }
    return members;
  }

  private static void checkAddressesDistinct(
      ConfigSection membersSection, SortedMap<String, LogConfig.MemberAddress> members) {
    Map<String, String> taken = new HashMap<>();
    members.forEach(
        (name, at) -> {
          String other = taken.putIfAbsent(at.text(), name);
          if (other != null) {
            ADDRESS.reject(
                membersSection.section(name),
                "is " + at.text() + ", which is already the address of " + other);
          }
        });
  }
}
