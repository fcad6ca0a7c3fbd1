package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.SETTLE_TIME;
import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.internal.LogMember;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.runtime.VirtualTime;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a Pound that would reject all replicated sessions is detected before a failover to it.
 */
class PoundRejectingSessionsTest {
  private static final Warning UNPREPARED_WARNING =
      new Warning("configuration-newer-than-process", "f1.cfg was changed: restart that Pound");

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private void start(String... names) throws Exception {
    cluster = new TestCluster(time, directory, names);
    cluster.startAll();
  }

  /**
   * Marks the member's Pound as unable to accept sessions, and waits until member "a" has received
   * that status.
   */
  private void makeUnprepared(String member) {
    cluster.farmEndpoint(member).unprepared = UNPREPARED_WARNING;
    time.awaitThat(() -> reportedProblem(member) == Readiness.Impact.STATE_LOST);
  }

  private Readiness.Impact reportedProblem(String member) {
    return cluster.logs.get("a").members().stream()
        .filter(known -> known.name().equals(member))
        .map(known -> MemberStatusCodec.decode(known.notice()))
        .filter(Objects::nonNull) // the member's status message may not have arrived yet
        .map(message -> message.readiness().readinessFor("http f1").impact())
        .findFirst()
        .orElse(null);
  }

  /** Sorts the given members from the worst to the best candidate for a leadership transfer. */
  private List<String> sortedWorstSuccessorFirst(String... names) {
    return cluster.logs.get("a").members().stream()
        .filter(member -> List.of(names).contains(member.name()))
        .sorted(cluster.logs.get("a").successorOrder())
        .map(LogMember::name)
        .toList();
  }

  @Test
  void allMembersWarnAboutFollowerWhosePoundWouldRefuseSessions() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    time.awaitThat(() -> cluster.node("b").status().warnings().isEmpty());
    cluster.farmEndpoint("b").unprepared = UNPREPARED_WARNING;
    assertThat(cluster.node("b").status().warnings()).contains(UNPREPARED_WARNING);
    time.awaitThat(() -> cluster.hasWarning("a", "member-unprepared"));
    assertThat(cluster.node("a").status().warnings())
        .filteredOn(warning -> warning.code().equals("member-unprepared"))
        .singleElement()
        .satisfies(
            warning -> assertThat(warning.text()).contains("failover to b,", "sessions of f1"));
    cluster.farmEndpoint("b").unprepared = null;
    time.awaitThat(() -> cluster.node("a").status().warnings().isEmpty());
  }

  /**
   * The VIP must move directly to a member that can restore the sessions, and never to one that
   * rejects them.
   */
  @Test
  void newLeaderHandsOverIfItsPoundRejectsSessions() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.gate = NodeConfig.Gate.STRICT;
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    makeUnprepared("b");
    cluster.farmEndpoint("b").refusals = 1;
    cluster.farmEndpoint("b").refusal = Reason.CONFIGURATION_NEWER_THAN_PROCESS;
    cluster.log.refuseTransfers(true);

    cluster.log.crash("a");
    cluster.log.elect("b");
    time.awaitThat(() -> cluster.hasWarning("b", "sink-partial"));
    time.awaitThat(() -> trackValueReason("b").matches(".*another member.*http f1: .*"));
    assertThat(cluster.readTrackValue("b")).isEqualTo("-254");

    cluster.log.refuseTransfers(false);
    time.awaitThat(() -> cluster.readTrackValue("c").equals("100"));
    assertThat(cluster.readTrackValue("b")).isEqualTo("-254");
    assertThat(cluster.log.leader()).isEqualTo("c");
    assertThat(cluster.log.transfers()).containsOnly("c");
  }

  private String trackValueReason(String member) {
    return cluster.node(member).status().address().trackWhy();
  }

  /** The previous leader has usually crashed, even if it still appears reachable for a moment. */
  @Test
  void leadershipIsNotTransferredToThePreviousLeader() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    makeUnprepared("b");
    cluster.log.elect("b");
    cluster.awaitState("c", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("c");
  }

  @Test
  void leaderWithFaultyPoundHandsOverOnlyToHealthyMember() throws Exception {
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    makeUnprepared("c");
    makeUnprepared("a");
    cluster.awaitState("b", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b");
    makeUnprepared("b");
    time.assertHoldsFor(
        SETTLE_TIME, () -> cluster.node("b").status().state() == NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b");
    assertThat(cluster.node("b").status().warnings()).contains(UNPREPARED_WARNING);

    cluster.farmEndpoint("a").unprepared = null;
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(cluster.log.transfers()).containsExactly("b", "a");
  }

  @Test
  void leaderWithFaultyPoundStaysLeaderIfItCannotMoveVip() throws Exception {
    InetAddress vip = InetAddress.getByName("10.99.0.1");
    cluster = new TestCluster(time, directory, "a", "b");
    cluster.vip = List.of(vip);
    cluster.usesTrackFile = false;
    cluster.addresses.get("a").add(vip);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    makeUnprepared("a");
    time.assertHoldsFor(SETTLE_TIME, () -> "a".equals(cluster.log.leader()));
    assertThat(cluster.log.transfers()).isEmpty();
  }

  @Test
  void handoverPrefersHealthyPoundOverUpToDateLog() throws Exception {
    start("a", "b", "c", "d");
    cluster.electAndAwaitIngest("a");
    cluster.log.isolate("c");
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCount("b", 1);
    cluster.farmEndpoint("d").sendsNoEvents = true;
    time.awaitThat(() -> reportedProblem("d") == Readiness.Impact.NOT_REPLICATED);
    makeUnprepared("b");
    assertThat(sortedWorstSuccessorFirst("b", "c", "d")).containsExactly("d", "b", "c");

    cluster.log.heal("c");
    time.await(cluster.node("a").transfer(null));
    assertThat(cluster.log.leader()).isEqualTo("c");
  }
}
