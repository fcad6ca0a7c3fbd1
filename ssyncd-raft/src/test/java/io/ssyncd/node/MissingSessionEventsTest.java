package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.F1;
import static io.ssyncd.node.TestCluster.F2;
import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.runtime.VirtualTime;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a leader whose Pound sends no session events hands over to a member whose Pound does.
 */
class MissingSessionEventsTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private void start(String... names) throws Exception {
    cluster = new TestCluster(time, directory, names);
    cluster.startAll();
  }

  @Test
  void leaderHandsOverWhenPoundSendsNoSessionEvents() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    cluster.farmEndpoint("a").sendsNoEvents = true;
    time.awaitThat(() -> !"a".equals(cluster.log.leader()));
    String successor = cluster.log.leader();
    cluster.awaitState(successor, NodeState.INGESTING);
    cluster.awaitState("a", NodeState.FOLLOWER);
    cluster.farmEndpoint(successor).putRecord(session("l", 1));
    cluster.awaitSessionCountOnAll(2);
    time.awaitThat(() -> !cluster.hasWarning("a", "deaf-leads"));
    assertThat(cluster.log.transfers()).containsExactly(successor);
  }

  @Test
  void handoverSkipsMembersWhosePoundIsDownOrSendsNoEvents() throws Exception {
    start("a", "b", "c", "d");
    cluster.farmEndpoint("b").sendsNoEvents = true;
    cluster.farmEndpoint("d").unreachable = true;
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("b", Readiness.Impact.NOT_REPLICATED);
    awaitPublishedImpact("d", Readiness.Impact.OUTAGE);
    cluster.farmEndpoint("a").sendsNoEvents = true;
    cluster.awaitState("c", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("c");
  }

  @Test
  void leaderWarnsAndKeepsLeadingIfNoPoundSendsEvents() throws Exception {
    start("a", "b", "w");
    cluster.farmEndpoint("b").sendsNoEvents = true;
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("b", Readiness.Impact.NOT_REPLICATED);
    cluster.farmEndpoint("a").sendsNoEvents = true;
    time.awaitThat(() -> cluster.hasWarning("a", "deaf-leads"));
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.INGESTING);
    cluster.farmEndpoint("b").sendsNoEvents = false;
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b");
  }

  @Test
  void retriesFailedHandover() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    cluster.log.refuseTransfers(true);
    cluster.farmEndpoint("a").sendsNoEvents = true;
    time.awaitThat(() -> cluster.log.transfers().size() >= 2);
    assertThat(cluster.hasWarning("a", "deaf-leads")).isTrue();
    cluster.log.refuseTransfers(false);
    time.awaitThat(() -> !"a".equals(cluster.log.leader()));
  }

  @Test
  void handsOverOnlyToMemberWithFewerFailingFarms() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(F1, F2);
    cluster.startAll();
    cluster.endpoint("b", F2).sendsNoEvents = true;
    cluster.electAndAwaitIngest("a");
    cluster.endpoint("c", F2).unreachable = true;
    for (String standby : List.of("b", "c")) {
      time.awaitValue(
          () -> secondFarmAsSeenByA(standby),
          farm -> farm != null && farm.isProblem() && farm.state() == Readiness.State.NOT_READY);
    }
    cluster.farmEndpoint("a").sendsNoEvents = true;
    time.awaitThat(() -> cluster.hasWarning("a", "deaf-leads"));
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
    cluster.endpoint("a", F2).unreachable = true;
    time.awaitThat(() -> !"a".equals(cluster.log.leader()));
  }

  private Readiness secondFarmAsSeenByA(String name) {
    return cluster.node("a").status().members().stream()
        .filter(member -> member.name().equals(name))
        .findFirst()
        .orElseThrow()
        .readiness()
        .subjects()
        .get("http f2");
  }

  @Test
  void doesNotHandOverIfVipCannotBeMoved() throws Exception {
    InetAddress vip = InetAddress.getByName("10.99.0.1");
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.vip = List.of(vip);
    cluster.usesTrackFile = false;
    cluster.addresses.get("a").add(vip);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").sendsNoEvents = true;
    time.awaitThat(() -> cluster.hasWarning("a", "deaf-leads"));
    time.runFor(SETTLE_TIME);
    assertThat(cluster.log.transfers()).isEmpty();
    cluster.addresses.get("b").add(vip);
    cluster.awaitState("b", NodeState.INGESTING);
  }

  @Test
  void leadershipDoesNotReturnToVipHolderWhosePoundSendsNoEvents() throws Exception {
    InetAddress vip = InetAddress.getByName("10.99.0.1");
    cluster = new TestCluster(time, directory, "a", "b");
    cluster.vip = List.of(vip);
    cluster.addresses.get("a").add(vip);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").sendsNoEvents = true;
    cluster.awaitState("b", NodeState.VERIFIED);
    time.awaitThat(() -> cluster.readTrackValue("b").equals("100"));
    time.awaitThat(() -> cluster.hasWarning("b", "vip-elsewhere"));
    assertThat(cluster.log.transfers()).containsExactly("b");
    cluster.farmEndpoint("a").sendsNoEvents = false;
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b", "a");
  }

  @Test
  void manualHandoverSkipsMemberWhosePoundSendsNoEvents() throws Exception {
    start("a", "b", "c");
    cluster.farmEndpoint("b").sendsNoEvents = true;
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("b", Readiness.Impact.NOT_REPLICATED);
    time.await(cluster.node("a").transfer(null));
    assertThat(cluster.log.leader()).isEqualTo("c");
  }

  /**
   * Regression test: the successor could not serve and handed leadership back, and no member served
   * clients in between.
   */
  @Test
  void refusesHandoverToMemberWhosePoundIsUnreachable() throws Exception {
    start("a", "b");
    cluster.farmEndpoint("b").unreachable = true;
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("b", Readiness.Impact.OUTAGE);
    assertThatExceptionOfType(ExecutionException.class)
        .isThrownBy(() -> time.await(cluster.node("a").transfer(null)))
        .withCauseInstanceOf(LogUnavailableException.class)
        .withMessageMatching(".*\\bb .*http f1: .*not reachable.*");
    assertThat(cluster.log.transfers()).isEmpty();
  }

  /** Many installations start a standby's Pound only after the standby becomes the leader. */
  @Test
  void stoppedPoundDoesNotBlockHandoverIfVipIsUnmanaged() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b");
    cluster.usesTrackFile = false;
    cluster.hosts.get("b").prepare(F1).unreachable = true;
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("b", Readiness.Impact.OUTAGE);
    time.await(cluster.node("a").transfer(null));
    assertThat(cluster.log.leader()).isEqualTo("b");
  }

  /**
   * The Raft layer uses this ranking when the leader shuts down, is removed, or runs out of disk
   * space.
   */
  @Test
  void prefersHealthyAndUpToDateSuccessors() throws Exception {
    start("a", "b", "c");
    cluster.farmEndpoint("c").sendsNoEvents = true;
    cluster.electAndAwaitIngest("a");
    awaitPublishedImpact("c", Readiness.Impact.NOT_REPLICATED);
    time.awaitThat(() -> rankedWorstFirst("c", "b").equals(List.of("c", "b")));
    cluster.farmEndpoint("c").sendsNoEvents = false;
    awaitPublishedImpact("c", Readiness.Impact.NONE);
    cluster.log.isolate("b");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    time.awaitThat(() -> rankedWorstFirst("b", "c").equals(List.of("b", "c")));
  }

  /** Sorts the named members by leader a's successor preference, least preferred first. */
  private List<String> rankedWorstFirst(String... names) {
    return cluster.logs.get("a").members().stream()
        .filter(member -> List.of(names).contains(member.name()))
        .sorted(cluster.logs.get("a").successorOrder())
        .map(LogMember::name)
        .toList();
  }

  /** Waits until the member's status message reports the given impact for its farm. */
  private void awaitPublishedImpact(String member, Readiness.Impact impact) {
    time.awaitThat(
        () ->
            cluster.logs.get("a").members().stream()
                .filter(known -> known.name().equals(member))
                .map(known -> MemberStatusCodec.decode(known.notice()))
                .anyMatch(
                    statusMessage ->
                        statusMessage != null
                            && statusMessage.readiness().readinessFor("http f1").impact()
                                == impact));
  }
}
