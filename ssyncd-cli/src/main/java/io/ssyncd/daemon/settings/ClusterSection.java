package io.ssyncd.daemon.settings;

import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.AtomixTuning;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.Warning;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Reads the configuration section {@code cluster}: the members, their transport and the Raft log
 * settings.
 */
final class ClusterSection {
  private static final long MIN_FREE_LOWER_LIMIT_BYTES = 1024 * 1024;
  private static final long MIN_FREE_UPPER_LIMIT_BYTES = 1L << 40;

  private final List<Warning> warnings;
  private long minFree = AtomixTuning.DEFAULT_MIN_FREE_BYTES;

  /**
   * @param warnings receives warnings about valid but risky settings
   */
  ClusterSection(List<Warning> warnings) {
    this.warnings = warnings;
  }

  /**
   * Returns the free space, in bytes, that the Raft log's disk must have for this member to run.
   */
  long minFreeBytes() {
    return minFree;
  }

  /**
   * Reads and validates the configuration section {@code cluster}.
   *
   * @param memberName this member's name
   * @return the Raft log's settings, or empty if {@code memberName} is not in the member list. In
   *     that case a configuration error has been recorded.
   */
  Optional<LogConfig> read(
      ConfigSection cluster, ConfigSection rootSection, String memberName, Path dataDir) {
    String name = cluster.string("name", "ssyncd");
    SortedMap<String, LogConfig.MemberAddress> members = readMembers(cluster);
    RaftTimers timers = cluster.word("timers", RaftTimers.STANDARD, RaftTimers.class);
    Duration election =
        cluster.duration(
            "election-timeout",
            timers.electionTimeout,
            Duration.ofMillis(100),
            Duration.ofMinutes(1));
    Duration heartbeat =
        cluster.duration(
            "heartbeat", timers.heartbeat, Duration.ofMillis(10), Duration.ofSeconds(20));
    // Older example files set both timers explicitly, which would silently cancel the short timers.
    if (timers == RaftTimers.SHORT
        && !(election.equals(timers.electionTimeout) && heartbeat.equals(timers.heartbeat))) {
      cluster.wrong(
          "timers",
          "is short, which means an election timeout of %d ms and a heartbeat of %d ms; remove any cluster.election-timeout or cluster.heartbeat with another value"
              .formatted(timers.electionTimeout.toMillis(), timers.heartbeat.toMillis()));
    } else if (heartbeat.multipliedBy(2).compareTo(election) > 0) {
      cluster.wrong(
          "heartbeat",
          ("must be at most half of cluster.election-timeout, but they are %d ms and %d ms; change"
                  + " one of them, or replace both with cluster.timers = short")
              .formatted(heartbeat.toMillis(), election.toMillis()));
    }
    Durability durability = cluster.word("durability", Durability.FSYNC, Durability.class);
    minFree =
        cluster.readSizeInBytes(
            "min-free", minFree, MIN_FREE_LOWER_LIMIT_BYTES, MIN_FREE_UPPER_LIMIT_BYTES);
    List<AddressRange> allow = readAllowedRanges(cluster);
    Optional<LogConfig.MemberAddress> listen = readListenAddress(cluster);
    cluster.has("digest-interval");
    cluster.has("commit-interval");
    cluster.has("clock-limit");
    Optional<MemberName> self =
        SettingsFile.isValidClusterOrMemberName(name) && members.containsKey(memberName)
            ? Optional.of(new MemberName(name, memberName))
            : Optional.empty();
    Optional<SharedKey> key = TransportSecuritySettings.readSharedKey(cluster);
    Optional<TlsFiles> tls =
        new TransportSecuritySettings(warnings)
            .readTls(cluster, TransportSecuritySettings.allAddresses(members, listen), self);
    if (!SettingsFile.isValidClusterOrMemberName(name)) {
      cluster.wrong(
          "name",
          "must consist of 1 to 63 letters, digits, dots, hyphens and underscores, not \""
              + name
              + "\"");
    }
    cluster.reportUnknownKeys();
    if (!memberName.isEmpty() && !members.isEmpty() && !members.containsKey(memberName)) {
      rootSection.wrong("node", "must be one of the names in cluster.members: " + members.keySet());
    }
    if (!members.containsKey(memberName)) {
      return Optional.empty();
    }
    LogConfig base =
        new LogConfig(
                memberName, dataDir.resolve("log"), name, members, election, heartbeat, durability)
            .withAllow(allow);
    LogConfig plain = listen.map(base::withListen).orElse(base);
    return Optional.of(tls.map(plain::withTls).or(() -> key.map(plain::withKey)).orElse(plain));
  }

  private static Optional<LogConfig.MemberAddress> readListenAddress(ConfigSection cluster) {
    String text = cluster.string("listen", "");
    Optional<HostPort> address = HostPort.parse(text, 1);
    if (address.isEmpty() && !text.isEmpty()) {
      cluster.wrong("listen", HostPort.EXPECTED + ", not \"" + text + "\"");
    }
    return address.map(at -> new LogConfig.MemberAddress(at.host(), at.port()));
  }

  private static List<AddressRange> readAllowedRanges(ConfigSection cluster) {
    List<AddressRange> ranges = new ArrayList<>();
    for (String range : cluster.strings("allow", List.of())) {
      try {
        ranges.add(AddressRange.parse(range));
      } catch (IllegalArgumentException e) {
        cluster.wrong(
            "allow", "must be a list of CIDR ranges such as 10.0.0.0/24; " + e.getMessage());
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
      String address = member.required("address");
      boolean witness = member.bool("witness", /* fallback= */ false);
      member.reportUnknownKeys();
      HostPort.parse(address, 1)
          .ifPresentOrElse(
              at -> members.put(name, new LogConfig.MemberAddress(at.host(), at.port(), witness)),
              () -> {
                if (!address.isEmpty()) {
                  member.wrong("address", HostPort.EXPECTED + ", not \"" + address + "\"");
                }
              });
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
            membersSection
                .section(name)
                .wrong("address", "is " + at.text() + ", which is already the address of " + other);
          }
        });
  }
}
