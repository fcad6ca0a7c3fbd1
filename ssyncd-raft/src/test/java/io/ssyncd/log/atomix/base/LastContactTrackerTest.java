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
  private final LastContactTracker heard = new LastContactTracker(clock::get);

  private boolean majority(String... voters) {
    return heard.hadQuorumContactWithin(List.of(voters), "a", WINDOW);
  }

  @Test
  void quorumExpiresExactlyAtEndOfContactWindow() {
    heard.recordContact("b");
    clock.addAndGet(WINDOW.toNanos());
    assertThat(majority("a", "b", "c")).isTrue();
    clock.incrementAndGet();
    assertThat(majority("a", "b", "c")).isFalse();
    heard.recordContact("c");
    assertThat(majority("a", "b", "c")).isTrue();
  }

  @Test
  void quorumNeedsMoreThanHalfOfVotersAndIgnoresNonVoters() {
    assertThat(majority("a")).isTrue();
    assertThat(majority("a", "b")).isFalse();
    heard.recordContact("b");
    heard.recordContact("x");
    assertThat(majority("a", "b")).isTrue();
    assertThat(majority("a", "b", "c", "d")).isFalse();
    assertThat(majority("a", "b", "c", "d", "e")).isFalse();
    heard.recordContact("e");
    assertThat(majority("a", "b", "c", "d", "e")).isTrue();
  }

  @Test
  void reportsRecentCommitOnlyWhileCommitIndexRisesInTerm() {
    heard.recordCommit(7, 40, false);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).as("an earlier term's").isFalse();
    heard.recordCommit(7, 40, false);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isFalse();
    heard.recordCommit(7, 41, false);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isTrue();
    heard.recordCommit(6, 50, false);
    heard.recordCommit(7, 41, false);
    clock.addAndGet(WINDOW.toNanos());
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isTrue();
    clock.incrementAndGet();
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isFalse();
    heard.recordCommit(7, 42, false);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isTrue();
    assertThat(heard.hasCommittedWithin(8, WINDOW)).isFalse();
    heard.recordCommit(8, 42, false);
    assertThat(heard.hasCommittedWithin(8, WINDOW)).isFalse();
  }

  /**
   * A reconnecting member learns from its first message that an entry of the current term is
   * committed.
   */
  @Test
  void committedEntryOfCurrentTermCountsOnceAsRecentCommit() {
    heard.recordCommit(7, 40, true);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isTrue();
    clock.addAndGet(WINDOW.toNanos() + 1);
    heard.recordCommit(7, 40, true);
    assertThat(heard.hasCommittedWithin(7, WINDOW)).isFalse();
  }
}
