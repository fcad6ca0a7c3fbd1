package io.ssyncd.node.vip;

import io.ssyncd.node.vip.VrrpAdvertisement.Channel;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The configuration that keepalived has loaded, parsed from its file {@code keepalived.data}. That
 * file can contain the VRRP password, so neither this record nor an exception holds any other text
 * from it than the fields below.
 *
 * @param links the network interfaces that keepalived sees, which identify its network namespace
 * @param startupDelay for how long after the dump {@code vrrp_startup_delay} may still keep every
 *     instance from becoming MASTER
 */
public record KeepalivedDump(List<Instance> instances, Set<Link> links, Duration startupDelay) {
  /** The priority of an address owner (RFC 5798, section 5.2.4). */
  static final int OWNER_PRIORITY = 255;

  private static final String INTERFACES = "------< Interfaces >------";
  private static final String TRACK_FILES = "------< VRRP Track files >------";
  private static final Pattern ADDRESS =
      Pattern.compile(
          "(\\d+(?:\\.\\d+){3}|[0-9a-f]*:[0-9a-f:.]+)(?:/(\\d+))?.*? dev ([^ @]+)(?:@(\\S+))?.*");
  private static final Pattern IP = Pattern.compile("\\d+(?:\\.\\d+){3}|[0-9a-f]*:[0-9a-f:.]+");
  private static final Pattern DEVICES = Pattern.compile("([^ ,]+)(?:, \\w+ on ([^ ,]+).*)?");
  private static final Pattern TRACKER = Pattern.compile("(.+), weight (-?\\d+)( reverse)?.*");

  /**
   * A VRRP instance.
   *
   * @param syncGroup the name of its sync group; empty if it has none
   * @param priority the configured one, without the effect of any check
   * @param disabled whether a configuration error keeps it in FAULT
   * @param addresses includes those of {@code virtual_ipaddress_excluded}
   * @param hasWeightedChecks whether a script, process, file or BFD session changes its priority
   * @param needsDaemon whether it tracks the daemon's process with a weight that defeats the {@link
   *     Guard}
   * @param checksProxy whether it tracks a script or a process that does not only check the daemon
   * @param requestsReady whether one of its scripts requests {@code /ready}
   * @param checksMaintenanceFile whether one of its scripts looks for the file of maintenance mode
   * @param inUnweightedGroup whether its sync group lacks {@code sync_group_tracking_weight}
   * @param dropsPackets whether keepalived's firewall rules drop the packets to its addresses
   * @param strict whether {@code vrrp_strict} or {@code strict_mode} applies
   * @param trackedDevices the interfaces whose failure causes FAULT, apart from those of addresses
   * @param source the address from which it advertises; empty if its interface has none yet
   */
  record Instance(
      String name,
      String syncGroup,
      Channel channel,
      Optional<InetAddress> source,
      int priority,
      boolean disabled,
      boolean preempts,
      double preemptDelaySeconds,
      List<VirtualAddress> addresses,
      List<TrackedFile> trackedFiles,
      boolean hasWeightedChecks,
      boolean needsDaemon,
      boolean checksProxy,
      boolean requestsReady,
      boolean checksMaintenanceFile,
      boolean inUnweightedGroup,
      boolean dropsPackets,
      boolean strict,
      Set<String> trackedDevices) {
    boolean ignoresMaintenanceFile() {
      return requestsReady && !checksMaintenanceFile;
    }

    boolean movesWith(Instance other) {
      return syncGroup.isEmpty() ? equals(other) : syncGroup.equals(other.syncGroup);
    }

    int routerId() {
      return channel.routerId();
    }
  }

  /**
   * @param device the interface to which keepalived adds the address
   * @param baseDevice the interface below a macvlan or ipvlan {@code device}, and otherwise equal
   *     to {@code device}
   */
  record VirtualAddress(InetAddress ip, int prefixLength, String device, String baseDevice) {}

  /**
   * @param weight negative if the configuration says {@code reverse}. With 0, every value except 0
   *     causes FAULT.
   * @param value the number in the file at the time of the dump
   */
  record TrackedFile(String path, int weight, long value) {}

  record Link(String name, int index, String mac) {}

  /**
   * Parses a dump of keepalived 2.2.7 or later. Returns empty if the text is incomplete or has an
   * unknown format. keepalived writes the file in place and without an end mark, but the section on
   * interfaces is the last one. Only {@link #links} can therefore be incomplete.
   */
  static Optional<KeepalivedDump> parse(String text) {
    if (!text.contains("\n" + INTERFACES + "\n")) {
      return Optional.empty();
    }
    List<Block> blocks = split(text.substring(0, text.lastIndexOf('\n')));
    List<Instance> instances = new ArrayList<>();
    Set<Link> links = new HashSet<>();
    Duration startupDelay;
    try {
      for (Block block : blocks) {
        Map<String, String> values = block.values();
        if (values.containsKey("VRRP Instance")) {
          instances.add(parseInstance(block, blocks));
        } else if (block.section().equals(INTERFACES) && values.containsKey("MAC")) {
          int index = Integer.parseInt(block.require("index").split(" ", 2)[0]);
          links.add(new Link(block.require("Name"), index, block.require("MAC")));
        }
      }
      String seconds = findGlobal(blocks, "vrrp_startup_delay").orElse("0");
      startupDelay = Duration.ofMillis(Math.round(Double.parseDouble(seconds) * 1_000));
    } catch (IllegalArgumentException | UnknownHostException unknownFormat) {
      return Optional.empty();
    }
    return instances.isEmpty()
        ? Optional.empty()
        : Optional.of(new KeepalivedDump(List.copyOf(instances), Set.copyOf(links), startupDelay));
  }

  private static Optional<String> findGlobal(List<Block> all, String key) {
    return all.stream().flatMap(block -> Stream.ofNullable(block.values().get(key))).findFirst();
  }

  private static Instance parseInstance(Block block, List<Block> all) throws UnknownHostException {
    String name = block.require("VRRP Instance");
    List<VirtualAddress> addresses = new ArrayList<>();
    for (String line : block.itemsOf("Virtual IP")) {
      Matcher address = match(ADDRESS, line);
      InetAddress ip = InetAddress.getByName(address.group(1));
      int hostPrefix = ip.getAddress().length * Byte.SIZE;
      addresses.add(
          new VirtualAddress(
              ip,
              address.group(2) == null ? hostPrefix : Integer.parseInt(address.group(2)),
              address.group(3),
              address.group(address.group(4) == null ? 3 : 4)));
    }
    // Each tracked object lists its instances with the weight in effect. The instance's own list
    // omits what it tracks through a sync group.
    List<TrackedFile> files = new ArrayList<>();
    boolean weighted = false;
    boolean needsDaemon = false;
    boolean checksProxy = false;
    String commands = "";
    for (Block tracked : all) {
      if (tracked.section().equals(INTERFACES)) {
        break;
      }
      // The list of a tracked process has no heading.
      String heading = tracked.values().containsKey("Process") ? "" : "Tracking ";
      for (String line : tracked.itemsOf(heading)) {
        if (line.startsWith(name + ", weight ")) {
          Matcher tracker = match(TRACKER, line);
          int weight = Integer.parseInt(tracker.group(2)) * (tracker.group(3) == null ? 1 : -1);
          weighted |= weight != 0;
          boolean isDaemon =
              "ssyncd".equals(tracked.values().get("Process"))
                  || "ssyncd_runs".equals(tracked.values().get("VRRP Track process"));
          needsDaemon |= isDaemon && (weight == 0 || weight < Guard.PROCESS_WEIGHT);
          String command = tracked.values().getOrDefault("Command", "");
          commands += command;
          checksProxy |=
              command.contains("/ssyncd-alive'")
                  ? command.contains("'haproxy'")
                  : (!command.isEmpty() && !command.contains("/ssyncd-floating-ip'"))
                      || (tracked.values().containsKey("Process") && !isDaemon);
          if (tracked.section().equals(TRACK_FILES)) {
            long value = Long.parseLong(tracked.require("Status"));
            boolean onlyReversed = weight == 0 && tracker.group(3) != null;
            files.add(new TrackedFile(tracked.require("File"), onlyReversed ? -1 : weight, value));
          }
        }
      }
    }
    Map<String, String> values = block.values();
    String groupName = values.getOrDefault("Sync group", "");
    Optional<Block> group =
        all.stream()
            .filter(
                each ->
                    each.values().getOrDefault("VRRP Sync Group", "").startsWith(groupName + ", "))
            .findFirst();
    int priority = Integer.parseInt(block.require("Priority"));
    // A keepalived that was built without a firewall library cannot drop packets.
    boolean hasFirewall =
        findGlobal(all, "nftables table name")
            .or(() -> findGlobal(all, "Iptables input chain"))
            .isPresent();
    return new Instance(
        name,
        groupName,
        parseChannel(block),
        parseLeadingAddress(values.getOrDefault("Using src_ip", "")),
        priority,
        !values.getOrDefault("Number of config faults", "0").equals("0"),
        !block.require("Preempt").equals("disabled"),
        Double.parseDouble(values.getOrDefault("Preempt delay", "0").split(" ", 2)[0]),
        List.copyOf(addresses),
        List.copyOf(files),
        weighted,
        needsDaemon,
        checksProxy,
        commands.contains("/ready"),
        commands.contains("/out-of-service"),
        group.filter(each -> !each.has("sync group tracking weight set")).isPresent(),
        hasFirewall && priority != OWNER_PRIORITY && "disabled".equals(values.get("Accept")),
        block.has("Enforcing strict VRRP compliance"),
        parseTrackedDevices(block, group));
  }

  private static Set<String> parseTrackedDevices(Block instance, Optional<Block> group) {
    Set<String> devices = new HashSet<>();
    Matcher own = DEVICES.matcher(instance.values().getOrDefault("Interface", ""));
    if (own.matches() && !instance.has("VRRP interface tracking disabled")) {
      devices.add(own.group(own.group(2) == null ? 1 : 2));
    }
    Stream.concat(Stream.of(instance), group.stream())
        .flatMap(each -> each.itemsOf("Tracked interfaces").stream())
        .filter(line -> line.endsWith(" weight 0"))
        .forEach(line -> devices.add(line.split(" ", 2)[0]));
    return Set.copyOf(devices);
  }

  private static Channel parseChannel(Block block) throws UnknownHostException {
    Map<String, String> values = block.values();
    // A unicast instance listens on its source address, and may have no interface.
    String destination =
        values.getOrDefault("Multicast address", values.getOrDefault("Using src_ip", ""));
    boolean listensOnKnownAddress =
        values.containsKey("Multicast address") || !block.itemsOf("Unicast Peer").isEmpty();
    Matcher devices = DEVICES.matcher(values.getOrDefault("Interface", ""));
    int version = Integer.parseInt(block.require("VRRP Version"));
    long interval = Long.parseLong(block.require("Advert interval").split(" ", 2)[0]);
    return new Channel(
        Integer.parseInt(block.require("Virtual Router ID")),
        parseLeadingAddress(listensOnKnownAddress ? destination : "").orElse(null),
        devices.matches()
            ? Set.copyOf(List.of(devices.group(1), devices.group(devices.group(2) == null ? 1 : 2)))
            : Set.of(),
        version,
        version == 2 ? interval * 1_000 : interval);
  }

  private static Optional<InetAddress> parseLeadingAddress(String text)
      throws UnknownHostException {
    Matcher ip = IP.matcher(text);
    return ip.lookingAt() ? Optional.of(InetAddress.getByName(ip.group())) : Optional.empty();
  }

  private static Matcher match(Pattern pattern, String line) {
    Matcher matcher = pattern.matcher(line);
    if (!matcher.matches()) {
      throw new IllegalArgumentException("a line does not match " + pattern);
    }
    return matcher;
  }

  /**
   * One object of the dump. Its first line is indented by one space, its other values and the
   * headings of its lists by three, and the items of a list by five.
   */
  private record Block(String section, Map<String, String> values, List<Item> items) {
    record Item(String heading, String text) {}

    /** Returns whether the block has this line, which is a statement without a value. */
    boolean has(String line) {
      return values.containsKey(line);
    }

    String require(String key) {
      String value = values.get(key);
      if (value == null) {
        throw new IllegalArgumentException(key + " is missing");
      }
      return value;
    }

    List<String> itemsOf(String headingPrefix) {
      return items.stream()
          .filter(item -> item.heading().startsWith(headingPrefix))
          .map(Item::text)
          .toList();
    }
  }

  private static List<Block> split(String text) {
    List<Block> blocks = new ArrayList<>();
    Block block = new Block("", new HashMap<>(), new ArrayList<>());
    String heading = "";
    for (String line : text.replaceAll("[\\p{Cc}&&[^\n]]", "?").lines().toList()) {
      if (line.startsWith("     ")) {
        block.items().add(new Block.Item(heading, line.strip()));
        continue;
      }
      if (!line.startsWith("  ")) {
        String section = line.startsWith("------<") ? line : block.section();
        block = new Block(section, new HashMap<>(), new ArrayList<>());
        blocks.add(block);
      }
      heading = line.strip();
      String[] pair = heading.replace("Multicast address ", "Multicast address = ").split(" = ", 2);
      block.values().put(pair[0], pair.length == 2 ? pair[1] : "");
    }
    return blocks;
  }
}
