package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PoundRestartDetectorTest {
  private static final PeerProcess FIRST = new PeerProcess(10, 1);
  private static final PeerProcess SECOND = new PeerProcess(10, 2);

  private final PoundRestartDetector binding = new PoundRestartDetector();

  @Test
  void reportsRestartIfPoundProcessChangesAfterSessionsWereRestored() {
    binding.rememberExpectedPoundProcess(FIRST, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isTrue();
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
    binding.rememberExpectedPoundProcess(SECOND, SECOND);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isTrue();
  }

  @Test
  void reportsRestartIfPoundStartedAfterSessionsWereRestored() {
    binding.rememberExpectedPoundProcess(SECOND, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
  }

  @Test
  void reportsNoRestartForSameProcessEvenIfNoSessionsWereRestored() {
    binding.rememberExpectedPoundProcess(FIRST, null);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isTrue();
  }

  @Test
  void reportsRestartIfPoundFirstConnectsAfterReplicationStarts() {
    binding.rememberExpectedPoundProcess(null, null);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isFalse();
  }

  @Test
  void reportsRestartOnlyOnceEvenIfSessionRestoreFails() {
    binding.rememberExpectedPoundProcess(FIRST, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
    // the write to the second process failed, and the node continues anyway
    binding.rememberExpectedPoundProcess(SECOND, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isTrue();
  }
}
