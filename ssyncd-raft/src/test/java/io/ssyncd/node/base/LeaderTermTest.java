package io.ssyncd.node.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.LoopbackCluster;
import io.ssyncd.log.Role;
import io.ssyncd.node.leader.LeaderLeaseRenewer;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class LeaderTermTest {
  private static final LogStatus LEADING = new LogStatus(Role.LEADER, "a", 1, 0, 0, true);
  private static final LogStatus WITHOUT_QUORUM = new LogStatus(Role.LEADER, "a", 1, 0, 0, false);
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;

  @Test
  void leaderMayWriteOnlyUntilItsLeaseExpiresOrItsTermEnds() {
    LeaderTerm leaderTerm =
        new LeaderTerm(
            time.runtime(), 1, time.runtime().nanoTime() + Duration.ofSeconds(60).toNanos());
    assertThat(leaderTerm.holds()).isTrue();
    leaderTerm.renewLease(time.runtime().nanoTime() - 1);
    assertThat(leaderTerm.holds()).isFalse();
    leaderTerm.renewLease(time.runtime().nanoTime() + Duration.ofSeconds(60).toNanos());
    assertThat(leaderTerm.holds()).isTrue();
    leaderTerm.end();
    assertThat(leaderTerm.holds()).isFalse();
    leaderTerm.renewLease(time.runtime().nanoTime() + Duration.ofSeconds(60).toNanos());
    assertThat(leaderTerm.holds()).isFalse();
  }

  @Test
  void leaseIsRenewedWhileAQuorumResponds() {
    try (LoopbackCluster cluster = new LoopbackCluster(directory, "a");
        NodeLoop loop = time.runtime().newLoop("node")) {
      LeaderLeaseRenewer keeper =
          new LeaderLeaseRenewer(
              time.runtime(), cluster.log(time.runtime(), "a"), loop, Duration.ofSeconds(60));
      LeaderTerm leaderTerm = new LeaderTerm(time.runtime(), 1, time.runtime().nanoTime());
      keeper.tick(WITHOUT_QUORUM, leaderTerm);
      assertThat(leaderTerm.holds()).isFalse();
      keeper.tick(new LogStatus(Role.LEADER, "a", 2, 0, 0, true), leaderTerm);
      assertThat(leaderTerm.holds()).isFalse();
      keeper.tick(LEADING, leaderTerm);
      assertThat(leaderTerm.holds()).isTrue();
    }
  }

  @Test
  void pausedProcessConfirmsLeadershipBeforeRenewingTheLease() throws Exception {
    try (LoopbackCluster cluster = new LoopbackCluster(directory, "a", "b");
        NodeLoop loop = time.runtime().newLoop("node")) {
      var log = cluster.log(time.runtime(), "a");
      log.start(new io.ssyncd.table.state.SessionTable(), new NoOpLogListener());
      cluster.elect("a");
      // With a lease duration of zero, every tick is late and makes the lease keeper suspect a
      // process pause.
      LeaderLeaseRenewer keeper = new LeaderLeaseRenewer(time.runtime(), log, loop, Duration.ZERO);
      LeaderTerm leaderTerm = new LeaderTerm(time.runtime(), 1, time.runtime().nanoTime());
      for (int i = 0; i < 2; i++) {
        time.runFor(Duration.ofMillis(1));
        keeper.tick(LEADING, leaderTerm);
      }
      assertThat(leaderTerm.holds()).isFalse();
      LeaderLeaseRenewer longLeaseKeeper =
          new LeaderLeaseRenewer(time.runtime(), log, loop, Duration.ofMillis(50));
      time.runFor(Duration.ofMillis(80));
      longLeaseKeeper.tick(LEADING, leaderTerm);
      assertThat(leaderTerm.holds()).isFalse();
      // Member "b" is not started, so no quorum can confirm the leadership (Raft paper, section 8).
      for (int i = 0; i < 3; i++) {
        time.runUntilIdle();
        longLeaseKeeper.tick(LEADING, leaderTerm);
        assertThat(leaderTerm.holds()).isFalse();
      }
      var other = cluster.log(time.runtime(), "b");
      other.start(new io.ssyncd.table.state.SessionTable(), new NoOpLogListener());
      time.awaitThat(
          () -> {
            longLeaseKeeper.tick(LEADING, leaderTerm);
            return leaderTerm.holds();
          });
    }
  }

  private static final class NoOpLogListener implements io.ssyncd.log.LogListener {
    @Override
    public void roleChanged(Role role, long term) {}

    @Override
    public void leaderChanged(String leader, long term) {}

    @Override
    public void halted(String reason) {}
  }
}
