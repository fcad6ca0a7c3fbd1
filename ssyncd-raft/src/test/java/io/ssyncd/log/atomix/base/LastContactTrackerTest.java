package io.ssyncd.log.atomix.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests with a manual clock how long a leader considers itself in contact with a quorum. */
class LastContactTrackerTest {
  private static final Duration WINDOW = Duration.ofMillis(1000);

  private final AtomicLong clock = new AtomicLong(-5);
  private final LastContactTracker tracker = new LastContactTracker(clock::get);

  private boolean hasQuorumContact(String... voters) {
    return tracker.hadQuorumContactWithin(List.of(voters), "a", WINDOW);
  }

  @Test
  void quorumIsLostAsSoonAsLastContactIsTooOld() {
    tracker.recordContact("b");
    clock.addAndGet(WINDOW.toNanos());
    assertThat(hasQuorumContact("a", "b", "c")).isTrue();
    clock.incrementAndGet();
    assertThat(hasQuorumContact("a", "b", "c")).isFalse();
    tracker.recordContact("c");
    assertThat(hasQuorumContact("a", "b", "c")).isTrue();
  }

  @Test
  void quorumNeedsMoreThanHalfOfVotersAndIgnoresNonVoters() {
    assertThat(hasQuorumContact("a")).isTrue();
    assertThat(hasQuorumContact("a", "b")).isFalse();
    tracker.recordContact("b");
    tracker.recordContact("x");
    assertThat(hasQuorumContact("a", "b")).isTrue();
    assertThat(hasQuorumContact("a", "b", "c", "d")).isFalse();
    assertThat(hasQuorumContact("a", "b", "c", "d", "e")).isFalse();
    tracker.recordContact("e");
    assertThat(hasQuorumContact("a", "b", "c", "d", "e")).isTrue();
  }

  @Test
  void commitsFromEarlierTermsDoNotCountAsRecent() {
    tracker.recordLeaderCommitIndex(7, 40, false);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).as("an earlier term's").isFalse();
    tracker.recordLeaderCommitIndex(7, 40, false);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isFalse();
    tracker.recordLeaderCommitIndex(7, 41, false);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isTrue();
    tracker.recordLeaderCommitIndex(6, 50, false);
    tracker.recordLeaderCommitIndex(7, 41, false);
    clock.addAndGet(WINDOW.toNanos());
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isTrue();
    clock.incrementAndGet();
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isFalse();
    tracker.recordLeaderCommitIndex(7, 42, false);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isTrue();
    assertThat(tracker.hadCommitProgressWithin(8, WINDOW)).isFalse();
    tracker.recordLeaderCommitIndex(8, 42, false);
    assertThat(tracker.hadCommitProgressWithin(8, WINDOW)).isFalse();
  }

  @Test
  void idleLeaderMakesProgressOnlyWhileNothingIsPending() {
    tracker.recordLeaderCommitIndex(7, 40, /* nothingPending= */ true);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isTrue();

    clock.addAndGet(WINDOW.toNanos() + 1);
    tracker.recordLeaderCommitIndex(7, 40, /* nothingPending= */ true);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isTrue();

    clock.addAndGet(WINDOW.toNanos() + 1);
    tracker.recordLeaderCommitIndex(7, 40, /* nothingPending= */ false);
    assertThat(tracker.hadCommitProgressWithin(7, WINDOW)).isFalse();
  }
}
