package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.BanningBalancers.LISTED;
import static io.ssyncd.system.haproxy.BanningBalancers.TAGGED;
import static io.ssyncd.system.haproxy.BanningBalancers.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two balancers in each of two regions. Neither region has a quorum while their link is cut. */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
class SplitRegionsTest {
  private static final Pattern SESSION = Pattern.compile(" key=(\\S+) .* server_key=(\\S+)");
  private static final int NEW_CLIENTS = 10;
  private static final String CONTESTED = "in-both-regions";

  @TempDir Path dir;
  private BanningBalancers site;

  /** The server of each client that has visited only one region. */
  private final Map<String, String> homes = new TreeMap<>();

  private final List<String> banned = new ArrayList<>();

  @ParameterizedTest
  @ValueSource(strings = {"active-standby", "active-active"})
  void regionsShareEntriesWithoutAQuorumAndAgreeAfterwards(String mode) throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "network namespaces need root");
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(4);
        BanningBalancers balancers =
            new BanningBalancers(
                ClusterSpec.inDirectory(dir)
                    .setMemberNames("lb1", "lb2", "lb3", "lb4")
                    .onHosts(network.hosts()),
                mode)) {
      site = balancers;
      site.start();
      TestClusterMember leader = site.daemons().awaitLeader();
      List<List<TestClusterMember>> regions =
          List.of(site.all().subList(0, 2), site.all().subList(2, 4));
      List<String> pardoned = List.of("192.0.2.1", "192.0.2.2");
      for (String address : pardoned) {
        site.ban(leader, TAGGED, address);
      }

      setLinkCut(network, regions, true);
      for (TestClusterMember member : site.all()) {
        await(
            "the loss of the leader on " + member.name(),
            () -> member.status().orElseThrow().path("leader").asText("").isEmpty());
      }
      for (int i = 0; i < regions.size(); i++) {
        List<TestClusterMember> region = regions.get(i);
        List<TestClusterMember> serving = site.serving(region, leader);
        for (TestClusterMember source : serving) {
          serveNewClientsAndBan(source, region);
        }
        lift(serving.get(0), region, pardoned.get(i));
        assertThat(site.haproxy(serving.get(0)).visit(List.of(CONTESTED))).hasSize(1);
      }
      // Only its neighbour can now get this balancer's changes committed.
      TestClusterMember origin = site.serving(regions.get(0), leader).get(0);
      origin.kill();
      site.haproxy(origin).close();
      setLinkCut(network, regions, false);

      assertAgreement(site.daemons().runningMembers(), pardoned);
      site.haproxy(origin).start();
      site.startMissingDaemons();
      assertAgreement(site.all(), pardoned);
    }
  }

  private static void setLinkCut(
      BalancerNetwork network, List<List<TestClusterMember>> regions, boolean cut)
      throws IOException, InterruptedException {
    for (TestClusterMember one : regions.get(0)) {
      for (TestClusterMember other : regions.get(1)) {
        if (cut) {
          network.dropPackets(one, other);
          network.dropPackets(other, one);
        } else {
          network.stopDroppingPackets(one, other);
          network.stopDroppingPackets(other, one);
        }
      }
    }
  }

  private void serveNewClientsAndBan(TestClusterMember source, List<TestClusterMember> region)
      throws IOException {
    List<String> clients = HaproxyProcess.cookies(homes.size(), homes.size() + NEW_CLIENTS);
    List<String> servers = site.haproxy(source).visit(clients);
    for (int i = 0; i < clients.size(); i++) {
      homes.put(clients.get(i), servers.get(i));
    }
    String address = "192.0.2." + (100 + banned.size());
    banned.add(address);
    site.setTag(source, TAGGED, address, 1);
    site.setTag(source, LISTED, address, 1);

    for (TestClusterMember member : region) {
      await(
          "the new clients of " + source.name() + " on " + member.name(),
          () -> sessions(member).keySet().containsAll(clients));
      assertThat(site.haproxy(member).visit(clients)).isEqualTo(servers);
      await(
          "the bans of " + source.name() + " on " + member.name(),
          () -> site.denies(member, TAGGED, address) && site.denies(member, LISTED, address));
    }
  }

  private void lift(TestClusterMember source, List<TestClusterMember> region, String address)
      throws IOException {
    site.setTag(source, TAGGED, address, 0);
    for (TestClusterMember member : region) {
      await("the lift on " + member.name(), () -> !site.denies(member, TAGGED, address));
    }
  }

  private void assertAgreement(List<TestClusterMember> members, List<String> pardoned) {
    site.daemons().awaitLeader();
    for (String address : banned) {
      site.awaitBan(members, TAGGED, address);
      site.awaitBan(members, LISTED, address);
    }
    site.daemons().awaitRecordCount("haproxy", "shop", homes.size() + 1);
    Awaitility.await("equal tables")
        .atMost(DaemonCluster.TIMEOUT)
        .untilAsserted(
            () -> {
              Map<String, String> first = sessions(members.get(0));
              assertThat(first).containsAllEntriesOf(homes).containsKey(CONTESTED);
              for (TestClusterMember member : members) {
                assertThat(sessions(member)).as(member.name()).isEqualTo(first);
                for (String address : pardoned) {
                  assertThat(site.hasCommittedBan(member, TAGGED, address)).isFalse();
                  assertThat(site.denies(member, TAGGED, address)).isFalse();
                }
              }
            });
  }

  private Map<String, String> sessions(TestClusterMember member) throws IOException {
    Map<String, String> servers = new TreeMap<>();
    SESSION
        .matcher(site.haproxy(member).command("show table shop"))
        .results()
        .forEach(row -> servers.put(row.group(1), row.group(2)));
    return servers;
  }
}
