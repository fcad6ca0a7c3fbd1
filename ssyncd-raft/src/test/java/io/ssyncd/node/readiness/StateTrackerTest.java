package io.ssyncd.node.readiness;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.peer.ServingRank;
import io.ssyncd.node.readiness.StateTracker.Facts;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class StateTrackerTest {
  private static final Facts NEW_HOST = new Facts(false, false, false, false);
  private static final Facts NO_QUORUM = new Facts(true, false, false, true);
  private static final Facts BEHIND = new Facts(true, true, false, false);
  private static final Facts REFILLING = new Facts(true, true, true, false);
  private static final Facts IN_SYNC = new Facts(true, true, false, true);

  private final StateTracker tracker = new StateTracker();
  private long nowNanos;

  private ServingRank after(int seconds, Facts facts) {
    nowNanos += Duration.ofSeconds(seconds).toNanos();
    tracker.update(facts, nowNanos);
    return tracker.rank();
  }

  @Test
  void hostWithoutTheStateWaitsSixtySecondsAndStaysEmpty() {
    assertThat(after(0, NEW_HOST)).isEqualTo(ServingRank.EMPTY);
    after(59, NEW_HOST);
    assertThat(tracker.isAwaitingState(nowNanos)).isTrue();
    assertThat(after(1, NEW_HOST)).isEqualTo(ServingRank.EMPTY);
    assertThat(tracker.isAwaitingState(nowNanos)).isFalse();
  }

  @Test
  void receivingTheStateEndsTheWait() {
    after(0, NEW_HOST);
    assertThat(after(1, BEHIND)).isEqualTo(ServingRank.STALE);
    assertThat(tracker.isAwaitingState(nowNanos)).isFalse();
  }

  @Test
  void restartedDaemonIsStaleUntilItHasAQuorumAndHasWrittenItsProxy() {
    assertThat(after(0, NO_QUORUM)).isEqualTo(ServingRank.STALE);
    assertThat(after(1, BEHIND)).isEqualTo(ServingRank.STALE);
    assertThat(after(1, IN_SYNC)).isEqualTo(ServingRank.CURRENT);
  }

  @Test
  void lagAndAnElectionKeepTheRankButALostQuorumDoesNot() {
    after(0, IN_SYNC);
    assertThat(after(100, BEHIND)).isEqualTo(ServingRank.CURRENT);
    after(1, NO_QUORUM);
    assertThat(after(4, NO_QUORUM)).isEqualTo(ServingRank.CURRENT);
    assertThat(after(1, NO_QUORUM)).isEqualTo(ServingRank.STALE);
    assertThat(after(1, BEHIND)).isEqualTo(ServingRank.STALE);
  }

  @Test
  void restartedProxyIsStaleUntilItIsInSync() {
    after(0, IN_SYNC);
    assertThat(after(1, REFILLING)).isEqualTo(ServingRank.STALE);
    assertThat(after(100, BEHIND)).isEqualTo(ServingRank.STALE);
    assertThat(after(1, IN_SYNC)).isEqualTo(ServingRank.CURRENT);
  }

  @Test
  void removalStartsAnotherWait() {
    after(0, IN_SYNC);
    assertThat(after(100, NEW_HOST)).isEqualTo(ServingRank.EMPTY);
    assertThat(tracker.isAwaitingState(nowNanos)).isTrue();
  }
}
