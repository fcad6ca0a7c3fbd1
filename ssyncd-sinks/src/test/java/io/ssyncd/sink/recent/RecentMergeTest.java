package io.ssyncd.sink.recent;

import static io.ssyncd.sink.MergingCluster.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.session.Feed;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.sink.MergingCluster;
import io.ssyncd.source.recent.KernelTables;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the leader merges xt_recent entries forwarded by followers, using three network
 * namespaces and real packets.
 */
@Tag("xt-recent")
@Tag("short")
class RecentMergeTest {
  private static final List<String> CLIENTS = List.of("10.9.0.1", "10.9.0.2", "10.9.0.3");

  @TempDir Path directory;
  private final Map<String, NetworkNamespace> hosts = new HashMap<>();
  private MergingCluster cluster;

  @BeforeEach
  void start() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "needs root for network namespaces");
    for (String name : MergingCluster.MEMBERS) {
      NetworkNamespace host = NetworkNamespace.create();
      hosts.put(name, host);
      for (String client : CLIENTS) {
        host.addLoopbackAddress(client);
      }
      host.createRecentTable("T", false);
    }
    cluster =
        new MergingCluster(
            directory,
            Feed.RECENT,
            true,
            name ->
                new RecentEndpoint(new KernelTables(RealTablesFixture.config(hosts.get(name)))));
  }

  @AfterEach
  void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
    for (NetworkNamespace host : hosts.values()) {
      host.close();
    }
  }

  private boolean hasKernelRow(String member, String client) throws Exception {
    return RealTablesFixture.readRows(hosts.get(member), "T").stream()
        .anyMatch(row -> row.startsWith("src=" + client + " "));
  }

  @Test
  void restartedStandbyForwardsTheEntriesOfItsOutage() throws Exception {
    cluster.stopEstablished("b");
    hosts.get("b").sendUdpPacketsToSelf(CLIENTS.get(0), 1);
    cluster.startLate("b");

    until("the leader has it", () -> hasKernelRow("a", CLIENTS.get(0)));
  }

  @Test
  void followerForwardsOnlyEntriesCreatedByTraffic() throws Exception {
    hosts.get("a").sendUdpPacketsToSelf(CLIENTS.get(0), 1);
    until("c has the first client", () -> hasKernelRow("c", CLIENTS.get(0)));
    cluster.electWithoutVip("b");
    hosts.get("a").sendUdpPacketsToSelf(CLIENTS.get(1), 1);
    until("the leader without the VIP has it", () -> hasKernelRow("b", CLIENTS.get(1)));
    until("c has it", () -> hasKernelRow("c", CLIENTS.get(1)));

    cluster.assignVipTo("b", "c");
    Files.writeString(
        RealTablesFixture.tablePath(hosts.get("c"), "T"), "-" + CLIENTS.get(0) + "\n");
    hosts.get("c").sendUdpPacketsToSelf(CLIENTS.get(2), 1);
    until("the ingesting leader has it", () -> hasKernelRow("b", CLIENTS.get(2)));
    until("c has counted it", () -> cluster.forwardedRecordCount("c") > 0);

    assertThat(cluster.records("b"))
        .extracting(record -> ((RecentEntry) record).key().addressText())
        .containsExactlyInAnyOrderElementsOf(CLIENTS);
    assertThat(cluster.forwardedRecordCount("c"))
        .as("rows that c's sink wrote are not forwarded")
        .isOne();
  }
}
