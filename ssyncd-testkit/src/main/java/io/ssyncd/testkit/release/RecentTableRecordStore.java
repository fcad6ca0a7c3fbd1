package io.ssyncd.testkit.release;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * One IPv4 and one IPv6 xt_recent table on each balancer. An entry is represented as the string
 * {@code TABLE ADDRESS}.
 */
final class RecentTableRecordStore implements LocalRecordStore {
  static final String IPV4_TABLE = "T4";
  private static final String IPV6_TABLE = "T6";

  private final BalancerNetwork network;

  /** Creates the xt_recent tables in each balancer's network namespace. */
  RecentTableRecordStore(BalancerNetwork network) throws IOException, InterruptedException {
    this.network = network;
    for (NetworkNamespace balancer : network.namespaces()) {
      balancer.createRecentTable(IPV4_TABLE, false);
      balancer.createRecentTable(IPV6_TABLE, true);
    }
  }

  @Override
  public String recordKind() {
    return "recent";
  }

  /**
   * Adds two entries to the member's IPv4 xt_recent table and one entry to its IPv6 table. Call
   * this at most 50 times, because the IPv4 table then reaches the kernel's default capacity of 100
   * entries.
   */
  @Override
  public Set<String> addTestRecords(TestClusterMember member, int round) {
    return Set.of(
        simulateClientPackets(member, IPV4_TABLE, "203.0.113." + round, 1),
        simulateClientPackets(member, IPV4_TABLE, "203.0.113." + (100 + round), 3),
        simulateClientPackets(member, IPV6_TABLE, "2001:db8::" + round, 1));
  }

  /**
   * Adds timestamps to an xt_recent entry, as packets from the address would. Returns the entry as
   * {@code TABLE ADDRESS}.
   */
  String simulateClientPackets(
      TestClusterMember member, String table, String address, int packetCount) {
    try {
      for (int i = 0; i < packetCount; i++) {
        Files.writeString(
            network.namespaceOf(member).recentTablesDirectory().resolve(table), "+" + address);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return formatEntry(table, address);
  }

  @Override
  public Set<String> readRecordsFromPoundOrKernel(TestClusterMember member) {
    Set<String> lines = new HashSet<>();
    try {
      for (String table : List.of(IPV4_TABLE, IPV6_TABLE)) {
        for (String row :
            Files.readAllLines(
                network.namespaceOf(member).recentTablesDirectory().resolve(table))) {
          lines.add(formatEntry(table, row.substring("src=".length(), row.indexOf(' '))));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return lines;
  }

  @Override
  public String formatRecord(JsonNode item) {
    return formatEntry(item.path("scope").asText(), item.path("address").asText());
  }

  private static String formatEntry(String table, String address) {
    return table + " " + LocalRecordStore.canonicalAddress(address);
  }
}
