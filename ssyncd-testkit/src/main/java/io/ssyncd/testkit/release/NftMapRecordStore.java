package io.ssyncd.testkit.release;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.TestClusterMember;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Two nftables maps on each balancer, one with a plain key and one with a concatenated key. An
 * element is represented as the string {@code FAMILY TABLE MAP KEY : DATA}.
 */
final class NftMapRecordStore implements LocalRecordStore {
  static final String MAPS = "inet shop clients*";
  private static final String IPV4_MAP = "inet shop clients4";
  private static final String IPV6_MAP = "inet shop clients6";

  private static final String RULES =
      """
      add table inet shop
      add map %1$s { type ipv4_addr : mark; flags timeout; timeout %3$dd; }
      add map %2$s { type ipv6_addr . inet_service : mark; flags timeout; timeout %3$dd; }
      add chain inet shop choose { type filter hook prerouting priority 0; }
      add rule inet shop choose udp dport 9 meta mark set ip saddr map @clients4
      add rule inet shop choose udp dport 9 meta mark set ip6 saddr . udp sport map @clients6
      """
          .formatted(IPV4_MAP, IPV6_MAP, ReleaseTestbed.RECORD_LIFETIME.toDays());

  /** An element in the output of {@code nft list map}; the groups are its key and its data. */
  private static final Pattern ELEMENT =
      Pattern.compile("(\\S+(?: \\. \\d+)?)(?: timeout \\S+)? expires \\S+ : (0x\\w+)");

  /**
   * Creates the nftables maps on each host, together with rules that use the maps. The rules are
   * needed because a member whose maps are unused does not report itself ready for failover.
   */
  NftMapRecordStore(List<Host> hosts) {
    hosts.forEach(host -> runNft(host, RULES));
  }

  @Override
  public String recordKind() {
    return "nft";
  }

  @Override
  public Set<String> addTestRecords(TestClusterMember member, int round) {
    return Set.of(
        addMapElement(member, IPV4_MAP, "198.51.100." + round, 0x200 + round),
        addMapElement(member, IPV4_MAP, "198.51.100." + (100 + round), 0x300 + round),
        addMapElement(member, IPV6_MAP, "2001:db8::" + round + " . 443", 0x400 + round));
  }

  private static String addMapElement(TestClusterMember member, String map, String key, int mark) {
    String data = "0x%x".formatted(mark);
    runNft(member.host(), "add element %s { %s : %s }".formatted(map, key, data));
    return formatElement(map, key, data);
  }

  @Override
  public Set<String> readRecordsFromPoundOrKernel(TestClusterMember member) {
    Set<String> lines = new HashSet<>();
    for (String map : List.of(IPV4_MAP, IPV6_MAP)) {
      ELEMENT
          .matcher(runNft(member.host(), "list map " + map))
          .results()
          .forEach(element -> lines.add(formatElement(map, element.group(1), element.group(2))));
    }
    return lines;
  }

  @Override
  public String formatRecord(JsonNode item) {
    return formatElement(
        item.path("scope").asText(), item.path("key").asText(), item.path("data").asText());
  }

  /**
   * Formats an nftables map element as text. Normalises the IP address in the key and the packet
   * mark, because nft and ssyncd print them differently.
   */
  private static String formatElement(String map, String key, String packetMark) {
    String[] fields = key.split(" \\. ", -1);
    fields[0] = LocalRecordStore.canonicalAddress(fields[0]);
    return "%s %s : 0x%x".formatted(map, String.join(" . ", fields), Long.decode(packetMark));
  }

  private static String runNft(Host host, String commands) {
    return ExternalCommand.run(
            host.buildCommandLineToRunOnHost(
                ExternalCommand.findExecutable("nft").orElseThrow().toString(), commands))
        .assertSuccess()
        .stdout();
  }
}
