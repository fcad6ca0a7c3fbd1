package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Entry;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.table.SessionTable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a new entry format is written to the log only after every member can read it. */
class RollingUpgradeGateTest {
  private static final HttpSession LABELLED =
      new HttpSession(
          new HttpKey("f1", 0x8000_0050L, 7, Bytes.utf8("k")), 9, Bytes.utf8("10.0.0.1"), 1);

  /**
   * An encoded member status message from a release that supports none of the newer record formats.
   */
  private static final byte[] OLDER_RELEASE_STATUS = {1, 1, 0, 8, 0, 0, 0, 0, 0, 0, 0, 1};

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private void start(String... names) throws Exception {
    for (String name : names) {
      cluster.start(name);
    }
  }

  private boolean readsLabels(String leader) {
    return cluster.farmEndpoint(leader).intake.readsLabels();
  }

  private void awaitGateOpen(String leader) {
    time.awaitThat(() -> readsLabels(leader));
  }

  /** Waits until member "a" has received a status message from the given member. */
  private void awaitStatusMessage(String member) {
    time.awaitThat(
        () ->
            cluster.logs.get("a").members().stream()
                .anyMatch(one -> one.name().equals(member) && one.notice() != null));
  }

  @Test
  void newLogFormatRequiresSupportFromEveryMemberIncludingWitnesses() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c", "w");
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    awaitStatusMessage("b");
    awaitStatusMessage("c");
    assertThat(readsLabels("a")).as("the witness has not spoken").isFalse();
    assertThat(cluster.node("a").status().awaited()).as("it may come yet").isEmpty();
    RollingUpgradeGate gate = gate("a");
    long later = time.runtime().nanoTime() + RollingUpgradeGate.UNREACHABLE_GRACE_PERIOD.toNanos();
    assertThat(gate.membersBlockingUpgrade(true, later)).containsExactly("w");
    assertThat(gate.membersBlockingUpgrade(false, later)).as("the leader says so").isEmpty();

    start("w");
    awaitGateOpen("a");
    cluster.log.isolate("b");
    assertThat(readsLabels("a")).as("it has said so").isTrue();
    assertThat(cluster.node("a").status().awaited()).isEmpty();
  }

  @Test
  void newLeaderDisablesStableServiceIdsIfAMemberWasDowngraded() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    start("a", "b", "c");
    cluster.electAndAwaitIngest("a");
    awaitGateOpen("a");
    cluster.stop("c");
    cluster.log.log("c").publish(OLDER_RELEASE_STATUS);
    assertThat(readsLabels("a")).as("this term may have written some").isTrue();

    cluster.electAndAwaitIngest("b");
    assertThat(readsLabels("b")).isFalse();
    assertThat(cluster.node("b").status().awaited()).containsExactly("c");
    assertThat(cluster.node("a").status().awaited()).containsExactly("c");
    assertThat(cluster.hasWarning("b", WarningCode.LAG)).isFalse();

    start("c");
    awaitGateOpen("b");
    assertThat(cluster.node("b").status().awaited()).isEmpty();
  }

  @Test
  void storesPurgeTimesInSnapshotsOnlyAfterEveryMemberIsUpgraded() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    start("a", "b");
    cluster.log.log("c").publish(OLDER_RELEASE_STATUS);
    cluster.electAndAwaitIngest("a");
    SessionTable table = (SessionTable) cluster.node("a").table();
    assertThat(
            time.awaitDone(cluster.node("a").execute(new Entry.Operation.Clear(Kind.HTTP, null))))
        .succeedsWithin(Duration.ZERO);
    assertThat(table.forms()).isEmpty();

    start("c");
    awaitGateOpen("a");
    assertThat(
            time.awaitDone(
                cluster.node("a").execute(new Entry.Operation.StartFeed(TestCluster.F1))))
        .succeedsWithin(Duration.ZERO);

    assertThat(table.forms()).containsExactlyInAnyOrderElementsOf(EntryCodec.RULES);
    assertThat(table.clearedOrPurgedAtMs(Scope.farm("f1"))).isPresent();
  }

  @Test
  void allowsStableServiceIdsIfAlreadyInUse() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    start("a", "b");
    cluster.electAndAwaitIngest("a");
    assertThat(readsLabels("a")).isFalse();
    cluster.farmEndpoint("a").putRecord(LABELLED);
    cluster.awaitSessionCount("b", 1);
    assertThat(readsLabels("a")).as("looked at once a term").isFalse();

    cluster.electAndAwaitIngest("b");
    assertThat(readsLabels("b")).isTrue();
    RollingUpgradeGate gate = gate("b");
    long later = time.runtime().nanoTime() + RollingUpgradeGate.UNREACHABLE_GRACE_PERIOD.toNanos();
    assertThat(gate.membersBlockingUpgrade(true, later))
        .as("nobody has records of another kind")
        .isEmpty();
    assertThat(gate.mayPropose(Kind.CUSTOM)).isFalse();
    long now = time.runtime().nanoTime();
    assertThat(gate.membersBlockingUpgrade(true, now))
        .as("now somebody has, who waits")
        .containsExactly("c");
  }

  /**
   * Creates a new upgrade gate over the member's state, so that the gate's grace period starts now.
   */
  private RollingUpgradeGate gate(String member) {
    ClusterMemberView members =
        new ClusterMemberView(
            time.runtime(),
            cluster.logs.get(member),
            member,
            Duration.ZERO,
            NodeConfig.CLOCK_LIMIT);
    return new RollingUpgradeGate(
        time.runtime(), members, (SessionTable) cluster.node(member).table(), List.of());
  }

  /** Only records of the new kind are delayed. Pound sessions are still replicated. */
  @Test
  void recordsOfANewKindWaitUntilAllMembersAreUpgraded() throws Exception {
    Feed feed = new Feed(Kind.CUSTOM, Feed.ALL_TABLES);
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(TestCluster.F1, feed);
    start("a", "b");
    cluster.log.log("c").publish(OLDER_RELEASE_STATUS);
    cluster.electAndAwaitIngest("a");
    OpaqueKey key = new OpaqueKey(new Scope(Kind.CUSTOM, "a/b"), Bytes.utf8("k"));

    cluster.endpoint("a", feed).putRecord(new OpaqueRecord(key, 1, Bytes.EMPTY));
    cluster.farmEndpoint("a").putRecord(TestCluster.session("s", 1));

    cluster.awaitSessionCount("b", 1);
    assertThat(cluster.node("a").table().get(key)).isNull();
    assertThat(cluster.node("a").status().awaited()).containsExactly("c");
    assertThat(
            time.awaitDone(cluster.node("a").execute(new Entry.Operation.Clear(Kind.CUSTOM, null))))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withMessageContaining("custom records")
        .withMessageContaining("Waiting for: c");

    start("c");
    time.awaitThat(() -> cluster.node("c").table().get(key) != null);
    assertThat(cluster.node("a").status().awaited()).isEmpty();
  }
}
