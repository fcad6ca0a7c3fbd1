package io.ssyncd.log.atomix.storage;

import static ch.qos.logback.classic.Level.INFO;
import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.base.RaftView;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class LeaderChangeLoggerTest {
  private final Set<String> silent = new HashSet<>();
  private final LeaderChangeLogger leaders =
      new LeaderChangeLogger("lb1", name -> !silent.contains(name));
  private final CapturedLog log = CapturedLog.of(LeaderChangeLogger.class);

  @AfterEach
  void close() {
    log.close();
  }

  private void see(@Nullable String leader, long term) {
    leaders.update(new RaftView("lb1".equals(leader) ? Role.LEADER : Role.FOLLOWER, leader, term));
  }

  @Test
  void warnsOnceForEachLossHoweverManyElectionRoundsFollow() {
    see("lb2", 1);
    silent.add("lb2");
    see(null, 1);
    see(null, 2);
    see(null, 3);
    see("lb3", 4);
    assertThat(log.messagesAt(WARN)).singleElement().asString().contains("lb2");

    silent.add("lb3");
    see("lb1", 5);
    assertThat(log.messagesAt(WARN)).hasSize(2).last().asString().contains("lb3");
  }

  @Test
  void aHandoverNamesTheNewLeaderOnceAndDoesNotWarn() {
    see(null, 0);
    see("lb2", 1);
    see("lb2", 1);
    see(null, 2);
    see("lb1", 2);
    leaders.update(RaftView.NONE);

    assertThat(log.messagesAt(WARN)).isEmpty();
    assertThat(log.messagesAt(INFO))
        .containsExactly(
            "lb2 is now the leader (term 1).", "This member is now the leader (term 2).");
  }

  @Test
  void aLeaderThatLosesItsQuorumWarns() {
    see("lb1", 1);
    silent.add("lb1");
    see(null, 1);

    assertThat(log.messagesAt(WARN)).singleElement().asString().contains("lost leadership");
  }
}
