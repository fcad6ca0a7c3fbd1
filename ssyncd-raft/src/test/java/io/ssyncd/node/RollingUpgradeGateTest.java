package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.members.ClusterMemberView;
import io.ssyncd.node.members.MemberStatusCodec;
import io.ssyncd.node.members.RollingUpgradeGate;
import io.ssyncd.node.members.StatusMessages;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.SessionTable;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a new entry format is written to the log only after every member can read it. */
class RollingUpgradeGateTest {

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
    RollingUpgradeGate gate = gate("a");
    assertThat(gate.membersBlockingUpgrade(true)).as("no new format is needed yet").isEmpty();
    assertThat(gate.mayPropose(Kind.CUSTOM)).as("the witness has not reported").isFalse();
    assertThat(gate.membersBlockingUpgrade(true)).containsExactly("w");
    assertThat(gate.membersBlockingUpgrade(false)).as("only the leader lists it").isEmpty();

    start("w");
    time.awaitThat(() -> gate.mayPropose(Kind.CUSTOM));
    cluster.log.isolate("b");
    assertThat(gate.mayPropose(Kind.CUSTOM)).isTrue();
    assertThat(gate.membersBlockingUpgrade(true)).isEmpty();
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
    time.awaitThat(() -> cluster.node("a").status().awaited().isEmpty());
    assertThat(
            time.awaitDone(
                cluster.node("a").execute(new Entry.Operation.StartFeed(TestCluster.F1))))
        .succeedsWithin(Duration.ZERO);

    assertThat(table.forms()).containsExactlyInAnyOrderElementsOf(EntryCodec.RULES);
    assertThat(table.clearedOrPurgedAtMs(Scope.farm("f1"))).isPresent();
  }

  /** A member of 1.3.0 takes a peer without these codes and fields for an older release. */
  @Test
  void everyStatusMessageCarriesTheProofOfAnUpgrade() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "w");
    start("a", "b", "w");
    List<byte[]> messages = new ArrayList<>();
    for (String name : List.of("a", "b", "w")) {
      awaitStatusMessage(name);
      cluster.logs.get(name).rewriteNotice =
          message -> {
            messages.add(message);
            return message;
          };
    }
    cluster.logs.get("a").members().forEach(member -> messages.add(member.notice()));
    cluster.electAndAwaitIngest("a");

    assertThat(messages)
        .hasSizeGreaterThan(3)
        .allSatisfy(
            message -> {
              assertThat(StatusMessages.fieldsOf(message))
                  .containsKeys(
                      StatusMessages.READINESS,
                      StatusMessages.LAST_SERVED,
                      StatusMessages.STICK_CLOCK);
              // LABELS, IDENTITY and CLEAR_OR_PURGE_TIMES.
              assertThat(MemberStatusCodec.decode(message).supportedFormats())
                  .contains(1, 126, EntryCodec.CLEAR_OR_PURGE_TIMES);
            });
  }

  /** Creates a new upgrade gate over the member's state. */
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
