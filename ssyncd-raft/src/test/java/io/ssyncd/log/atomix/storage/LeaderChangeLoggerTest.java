package io.ssyncd.log.atomix.storage;

import static ch.qos.logback.classic.Level.INFO;
import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.RaftRoleLeaderAndTerm;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class LeaderChangeLoggerTest {
  private final Set<String> unreachable = new HashSet<>();
  private final LeaderChangeLogger leaders =
      new LeaderChangeLogger("lb1", name -> !unreachable.contains(name));
  private final CapturedLog log = CapturedLog.startCapturing(LeaderChangeLogger.class);

  @AfterEach
  void close() {
    log.close();
  }

  private void reportLeader(@Nullable String leader, long term) {
    leaders.logIfLeaderChanged(
        new RaftRoleLeaderAndTerm(
            "lb1".equals(leader) ? Role.LEADER : Role.FOLLOWER, leader, term));
  }

  @Test
  void warnsOncePerLostLeaderDespiteRepeatedElections() {
    reportLeader("lb2", 1);
    unreachable.add("lb2");
    reportLeader(null, 1);
    reportLeader(null, 2);
    reportLeader(null, 3);
    reportLeader("lb3", 4);
    assertThat(log.messagesAt(WARN)).singleElement().asString().contains("lb2");

    unreachable.add("lb3");
    reportLeader("lb1", 5);
    assertThat(log.messagesAt(WARN)).hasSize(2).last().asString().contains("lb3");
  }

  @Test
  void handoverLogsNewLeaderOnceWithoutWarning() {
    reportLeader(null, 0);
    reportLeader("lb2", 1);
    reportLeader("lb2", 1);
    reportLeader(null, 2);
    reportLeader("lb1", 2);
    leaders.logIfLeaderChanged(RaftRoleLeaderAndTerm.NONE);

    assertThat(log.messagesAt(WARN)).isEmpty();
    assertThat(log.messagesAt(INFO))
        .containsExactly(
            "lb2 is now the leader (term 1).", "This member is now the leader (term 2).");
  }

  @Test
  void aLeaderThatLosesItsQuorumWarns() {
    reportLeader("lb1", 1);
    unreachable.add("lb1");
    reportLeader(null, 1);

    assertThat(log.messagesAt(WARN)).singleElement().asString().contains("lost leadership");
  }
}
