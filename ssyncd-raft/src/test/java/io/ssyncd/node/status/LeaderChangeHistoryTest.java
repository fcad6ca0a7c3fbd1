package io.ssyncd.node.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.LogStatus;
import io.ssyncd.log.Role;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class LeaderChangeHistoryTest {
  private final LeaderChangeHistory changes =
      new LeaderChangeHistory(MemberRuntime.system(), Duration.ofDays(1));

  private void observe(@Nullable String leader, long term, @Nullable NodeState state) {
    changes.updateFromRaftStatus(
        new LogStatus(Role.FOLLOWER, leader, term, 1, 1, true), name -> state);
  }

  @Test
  void recordsTimeFromLeaderChangeUntilNewLeaderStartsReplicating() {
    observe("a", 1, NodeState.INGESTING);
    observe(null, 2, null);
    observe("b", 2, NodeState.ELECTED);
    observe("b", 2, NodeState.VERIFIED);
    assertThat(changes.newestFirst().get(0).verifiedMs()).isNotNull();
    assertThat(changes.newestFirst().get(0).ingestingMs()).isNull();

    observe("b", 2, NodeState.INGESTING);
    LeaderChange newest = changes.newestFirst().get(0);
    assertThat(newest.from()).isEqualTo("a");
    assertThat(newest.to()).isEqualTo("b");
    assertThat(newest.term()).isEqualTo(2);
    assertThat(newest.ingestingMs()).isNotNull().isGreaterThanOrEqualTo(newest.verifiedMs());
    assertThat(changes.newestFirst()).hasSize(2);
  }

  @Test
  void recordsNoFailoverDurationForFirstObservedLeader() {
    observe("a", 1, NodeState.INGESTING);
    observe("a", 1, NodeState.INGESTING);

    assertThat(changes.newestFirst()).hasSize(1);
    assertThat(changes.newestFirst().get(0).from()).isNull();
    assertThat(changes.newestFirst().get(0).ingestingMs()).isNull();
  }

  @Test
  void statusFromPreviousTermDoesNotMarkFailoverAsComplete() {
    observe("a", 1, NodeState.INGESTING);
    observe("a", 2, NodeState.INGESTING);
    assertThat(changes.newestFirst().get(0).ingestingMs()).isNull();

    observe("a", 2, NodeState.WRITING);
    observe("a", 2, NodeState.INGESTING);
    assertThat(changes.newestFirst().get(0).ingestingMs()).isNotNull();
  }

  @Test
  void keepsOnlyTheNewestLeaderChanges() {
    for (int term = 1; term <= LeaderChangeHistory.MAX_CHANGES + 5; term++) {
      observe(term % 2 == 0 ? "a" : "b", term, null);
    }

    assertThat(changes.newestFirst()).hasSize(LeaderChangeHistory.MAX_CHANGES);
    assertThat(changes.newestFirst().get(0).term()).isEqualTo(LeaderChangeHistory.MAX_CHANGES + 5);
  }
}
