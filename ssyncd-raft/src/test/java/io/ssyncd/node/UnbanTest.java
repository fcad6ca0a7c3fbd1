package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogRefusedException;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that an unban or a purge reaches every balancer, and affects no other client. */
class UnbanTest {
  private static final List<String> ALL = List.of("a", "b", "c");
  private static final InetAddress VIP = InetAddress.getLoopbackAddress();
  private static final RecentKey BANNED = key(1);
  private static final RecentKey OTHER = key(2);

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;

  @BeforeEach
  void banAClient() throws LogRefusedException {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(Feed.RECENT);
    cluster.materialise = NodeConfig.Materialise.continuous(Set.of(Kind.RECENT));
    cluster.hosts.values().forEach(host -> host.forgets = true);
    cluster.hosts.values().forEach(host -> host.prepare(Feed.RECENT).supportsStandby = true);
    cluster.vip = List.of(VIP);
    cluster.addresses.get("a").add(VIP);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    use("a", BANNED);
    time.awaitThat(() -> ALL.stream().allMatch(name -> has(name, BANNED)));
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private static RecentKey key(int number) {
    return new RecentKey("bans", Bytes.of(new byte[] {10, 0, 0, (byte) number}));
  }

  private ScriptedEndpoint kernel(String name) {
    return cluster.endpoint(name, Feed.RECENT);
  }

  private RecentEntry entry(String name, RecentKey key) {
    return new RecentEntry(key, 64, cluster.runtimes.get(name).hostClock().unsteppedMillis());
  }

  private void use(String name, RecentKey key) {
    kernel(name).putRecord(entry(name, key));
  }

  private boolean has(String name, RecentKey key) {
    return kernel(name).localRecords.containsKey(key);
  }

  private void awaitForgotten() {
    time.awaitThat(() -> cluster.node("a").rawTable().tombstoneCount() == 0);
  }

  @Test
  void unbanTakesTwoCommitsAndNoFullWrite() throws Exception {
    time.runFor(TestCluster.SETTLE_TIME);
    int commits = cluster.log.entries().size();
    kernel("c").orders.clear();

    PurgeReport report = cluster.node("b").unban(List.of(BANNED));

    assertThat(report.done()).isEqualTo(ALL);
    assertThat(ALL).noneMatch(name -> has(name, BANNED));
    awaitForgotten();
    assertThat(cluster.log.entries()).hasSize(commits + 2);
    assertThat(kernel("c").orders).noneMatch(order -> order.scopes().isEmpty());
  }

  @Test
  void unbanWithoutAQuorumSaysThatItRemovedNothing() {
    cluster.log.isolate("c");
    time.awaitThat(() -> !cluster.node("c").status().quorum());

    assertThatThrownBy(() -> cluster.node("c").unban(List.of(BANNED)))
        .hasMessageStartingWith("Nothing was removed, because this member has no quorum");

    cluster.log.heal("c");
    time.runFor(TestCluster.SETTLE_TIME);
    assertThat(ALL).allMatch(name -> has(name, BANNED));
  }

  @Test
  void cutOffBalancerErasesTheClientThatKeptUsingItAndForwardsTheOthers() throws Exception {
    cluster.log.isolate("c");
    cluster.addresses.get("c").add(VIP);
    time.awaitThat(() -> kernel("c").standby != null);
    use("c", OTHER);
    time.runFor(TestCluster.SETTLE_TIME);

    PurgeReport report = cluster.node("a").purge(each -> each.key().equals(BANNED), false);
    assertThat(report.away()).containsExactly("c");
    assertThat(report.done()).isEmpty();
    time.runFor(TestCluster.SETTLE_TIME);
    use("c", BANNED);
    cluster.log.heal("c");

    awaitForgotten();
    time.awaitThat(() -> has("a", OTHER));
    time.runFor(TestCluster.SETTLE_TIME);
    assertThat(ALL).noneMatch(name -> has(name, BANNED));
    assertThat(cluster.node("a").table().get(BANNED)).isNull();
    assertThat(cluster.node("c").rawTable().lastDiskErasure().purgeIndex())
        .isEqualTo(report.index());
  }

  @Test
  void purgeErasesACandidateThatOnlyOneBalancerHasAndDoesNotCountIt() throws Exception {
    time.runFor(TestCluster.SETTLE_TIME);
    kernel("c").localRecords.put(OTHER, entry("c", OTHER));

    assertThat(cluster.node("b").purge(each -> false, Set.of(OTHER), true).purged()).isEmpty();
    assertThat(has("c", OTHER)).isTrue();
    PurgeReport report = cluster.node("b").purge(each -> false, Set.of(OTHER), false);

    assertThat(report.purged()).isEmpty();
    assertThat(report.done()).isEqualTo(ALL);
    assertThat(has("c", OTHER)).isFalse();
    assertThat(ALL).allMatch(name -> has(name, BANNED));
  }

  @Test
  void purgeCountsACandidateWithARecordOnce() throws Exception {
    assertThat(cluster.node("b").purge(each -> true, Set.of(BANNED, OTHER), false).purged())
        .isEqualTo(Map.of(BANNED.scope(), 1));
  }

  @Test
  void returningDaemonErasesTheKeyOnce() throws Exception {
    RecentEntry used = entry("c", BANNED).later(60_000);
    cluster.stop("c");
    assertThat(cluster.node("a").unban(List.of(BANNED)).away()).containsExactly("c");

    cluster.hosts.get("c").prepare(Feed.RECENT).localRecords.put(BANNED, used);
    cluster.stop("b");
    cluster.start("b");
    time.runFor(TestCluster.SETTLE_TIME);
    assertThat(kernel("b").count("forget")).isZero();
    assertThat(cluster.node("a").rawTable().tombstoneCount()).isOne();

    cluster.start("c");
    awaitForgotten();
    assertThat(has("c", BANNED)).isFalse();
  }

  @Test
  void failedErasureIsRetriedAndNotConfirmed() throws Exception {
    kernel("c").unreachable = true;

    assertThat(cluster.node("a").unban(List.of(BANNED)).open()).containsExactly("c");
    assertThat(cluster.hasWarning("c", "clear-failed")).isTrue();
    cluster.addresses.get("c").add(VIP);
    time.awaitThat(() -> kernel("c").standby != null);
    use("c", BANNED);
    time.runFor(TestCluster.SETTLE_TIME);
    assertThat(cluster.node("a").table().get(BANNED)).isNull();

    kernel("c").unreachable = false;
    awaitForgotten();
    assertThat(has("c", BANNED)).isFalse();
    assertThat(cluster.hasWarning("c", "clear-failed")).isFalse();
  }

  @Test
  void clientThatReturnsDuringTheErasureKeepsItsNewRecord() throws Exception {
    kernel("c").unreachable = true;
    var unused = cluster.node("a").unban(List.of(BANNED));
    use("a", BANNED);
    time.awaitThat(() -> cluster.node("c").table().get(BANNED) != null);

    kernel("c").unreachable = false;

    awaitForgotten();
    time.awaitThat(() -> has("c", BANNED));
  }
}
