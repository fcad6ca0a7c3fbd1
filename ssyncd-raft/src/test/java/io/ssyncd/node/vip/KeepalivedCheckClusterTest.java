package io.ssyncd.node.vip;

import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.Warning;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.node.warning.WarningCatalogue;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Follows the findings about keepalived through the status messages and the leadership policy. */
class KeepalivedCheckClusterTest {
  private static final InetAddress VIP = RecordedKeepalived.ip("10.0.0.100");
  private static final List<String> NAMES = List.of("a", "b", "c");

  @RegisterExtension final VirtualTime time = new VirtualTime();
  private final Map<String, RecordedKeepalived> hosts = new HashMap<>();
  @TempDir Path directory;
  private TestCluster cluster;

  @BeforeEach
  void configure() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.vip = List.of(VIP);
    cluster.network = hosts::get;
    for (String name : NAMES) {
      hosts.put(name, new RecordedKeepalived());
      hosts.get(name).reload(dumpOf(name));
    }
  }

  @AfterEach
  void close() {
    hosts.values().forEach(host -> host.heldAddresses.clear());
    cluster.close();
  }

  private String dumpOf(String name) {
    return RecordedKeepalived.text()
        .replace(RecordedKeepalived.TRACK_FILE, cluster.trackFile(name).toString());
  }

  private void startWithMemberAServing() throws Exception {
    hosts.get("a").heldAddresses.add(VIP);
    cluster.startAll().electAndAwaitIngest("a");
  }

  private void awaitOnAllMembers(String text) {
    for (String name : NAMES) {
      time.awaitAsserted(
          () -> assertThat(warnings(name)).anyMatch(each -> each.text().contains(text)));
    }
  }

  private List<Warning> warnings(String name) {
    return cluster.node(name).status().warnings();
  }

  /** In a plain sync group, keepalived runs no guard and gives the track file the weight 0. */
  private void startStrictSiteWithoutWeights() throws Exception {
    cluster.gate = NodeConfig.Gate.STRICT;
    for (String name : NAMES) {
      hosts.get(name).reload(dumpOf(name).replace("weight 1", "weight 0"));
    }
    startWithMemberAServing();
    awaitOnAllMembers("with weight 1");
    time.runFor(SETTLE_TIME);
    assertThat(NAMES).map(cluster::readTrackValue).containsExactly("0", "-254", "-254");
  }

  @Test
  void withoutWeightsOnlyMaintenanceModeKeepsFaultAfterAnExit() throws Exception {
    startStrictSiteWithoutWeights();
    cluster.node("c").takeOutOfService(true);
    time.runFor(SETTLE_TIME);
    assertThat(cluster.trackFile("b").resolveSibling("b.stopped")).hasContent("0");

    for (String name : List.of("c", "b", "a")) {
      cluster.stop(name);
    }

    assertThat(NAMES).map(cluster::readTrackValue).containsExactly("0", "0", "-254");
  }

  @Test
  void onlyADumpRestoresTheWeightedValues() throws Exception {
    startStrictSiteWithoutWeights();
    hosts.values().forEach(host -> host.reload(null));
    awaitOnAllMembers("is unchecked");
    time.assertHoldsFor(SETTLE_TIME, () -> cluster.readTrackValue("a").equals("0"));

    cluster.stop("a");
    cluster.start("a");
    cluster.electAndAwaitIngest("a");
    time.runFor(SETTLE_TIME);
    assertThat(cluster.readTrackValue("a")).as("after a restart").isEqualTo("0");

    NAMES.forEach(name -> hosts.get(name).reload(dumpOf(name)));
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
    assertThat(cluster.trackFile("a").resolveSibling("a.unweighted")).doesNotExist();
  }

  @Test
  void withoutADumpTheFallbacksMarkerShowsThatWeightsAreIgnored() throws Exception {
    startWithMemberAServing();
    time.runFor(SETTLE_TIME);
    Path marker = Files.createFile(cluster.trackFile("a").resolveSibling("a.dropped"));
    time.assertHoldsFor(SETTLE_TIME, () -> cluster.readTrackValue("a").equals("100"));

    hosts.values().forEach(host -> host.reload(null));
    time.awaitThat(() -> cluster.readTrackValue("a").equals("0"));

    Files.delete(marker);
    time.awaitThat(() -> cluster.readTrackValue("a").equals("100"));
  }

  @Test
  void outvotedLeaderIsNamedAndKeepsServing() throws Exception {
    hosts.get("a").reload(dumpOf("a").replace("ID = 51", "ID = 15"));
    startWithMemberAServing();
    awaitOnAllMembers("keepalived on a has router ID 15 with 10.0.0.100, but b has router ID 51");
    time.awaitThat(() -> warnings("b").stream().noneMatch(each -> each.code().equals("not-ready")));
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void leaderWhoseKeepalivedLosesTheVipHandsOverToTheFaultlessStandby() throws Exception {
    hosts.get("b").reload(dumpOf("b").replace("10.0.0.100/24 dev eth0", "10.0.0.100/24 dev eth1"));
    startWithMemberAServing();
    awaitOnAllMembers("puts the VIP 10.0.0.100 on eth1");
    hosts.get("a").reload(dumpOf("a").replace("10.0.0.100/", "10.0.0.10/"));
    hosts.get("a").heldAddresses.clear();
    cluster.awaitState("c", NodeState.VERIFIED);
    assertThat(cluster.log.transfers()).containsExactly("c");
  }

  @Test
  void memberWithoutADumpStaysReadyAndAllMembersSaySo() throws Exception {
    hosts.get("b").reload(null);
    startWithMemberAServing();
    awaitOnAllMembers("The configuration of keepalived on b is unchecked: no dump.");
    time.awaitAsserted(
        () ->
            assertThat(warnings("a"))
                .noneMatch(each -> WarningCatalogue.severityOf(each).makesMemberUnhealthy()));
  }

  @Test
  void leaderThatStillServesHandsOverOnlyToACheckedStandby() throws Exception {
    hosts.get("b").reload(null);
    hosts.get("c").reload(null);
    startWithMemberAServing();
    awaitOnAllMembers("keepalived on c is unchecked");
    hosts
        .get("a")
        .reload(
            dumpOf("a")
                .replace("Preempt = enabled", "Preempt = enabled\n   Preempt delay = 30 secs"));
    awaitOnAllMembers("has a preempt_delay");
    time.assertHoldsFor(SETTLE_TIME, () -> cluster.log.transfers().isEmpty());

    hosts.get("c").reload(dumpOf("c"));
    time.awaitThat(() -> !cluster.log.transfers().isEmpty());
    assertThat(cluster.log.transfers()).startsWith("c");
  }
}
