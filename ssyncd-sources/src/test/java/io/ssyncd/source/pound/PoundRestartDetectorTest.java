package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PoundRestartDetectorTest {
  private static final PeerProcess FIRST = new PeerProcess(10, 1);
  private static final PeerProcess SECOND = new PeerProcess(10, 2);

  private final PoundRestartDetector binding = new PoundRestartDetector();

  @Test
  void reportsRestartIfPoundProcessChangesAfterSessionsWereRestored() {
    binding.setBaselineProcessForRestartDetection(FIRST, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isTrue();
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
    binding.setBaselineProcessForRestartDetection(SECOND, SECOND);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isTrue();
  }

  @Test
  void reportsRestartIfPoundStartedAfterSessionsWereRestored() {
    binding.setBaselineProcessForRestartDetection(SECOND, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
  }

  @Test
  void reportsNoRestartForSameProcessIfSessionsWereNeverRestored() {
    binding.setBaselineProcessForRestartDetection(FIRST, null);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isTrue();
  }

  @Test
  void treatsPoundAsRestartedIfItFirstConnectsAfterReplicationStarts() {
    binding.setBaselineProcessForRestartDetection(null, null);
    assertThat(binding.checkSameProcessOrRecordRestart(FIRST)).isFalse();
  }

  @Test
  void reportsRestartOnlyOnceEvenIfSessionRestoreFails() {
    binding.setBaselineProcessForRestartDetection(FIRST, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isFalse();
    // the write to the second process failed, and the node continues anyway
    binding.setBaselineProcessForRestartDetection(SECOND, FIRST);
    assertThat(binding.checkSameProcessOrRecordRestart(SECOND)).isTrue();
  }
}
