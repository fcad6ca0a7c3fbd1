package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PoundRestartDetectorTest {
  private static final PeerProcess FIRST = new PeerProcess(10, 1);
  private static final PeerProcess SECOND = new PeerProcess(10, 2);

  private final PoundRestartDetector binding = new PoundRestartDetector();

  @Test
  void acceptsOnlyThePoundProcessThatReceivedTheRestoredSessions() {
    binding.selectProcessToReplicate(FIRST, FIRST);
    assertThat(binding.isSameProcessElseRecordRestart(FIRST)).isTrue();
    assertThat(binding.isSameProcessElseRecordRestart(SECOND)).isFalse();
    binding.selectProcessToReplicate(SECOND, SECOND);
    assertThat(binding.isSameProcessElseRecordRestart(SECOND)).isTrue();
  }

  @Test
  void rejectsPoundProcessStartedAfterSessionsWereRestored() {
    binding.selectProcessToReplicate(SECOND, FIRST);
    assertThat(binding.isSameProcessElseRecordRestart(SECOND)).isFalse();
  }

  @Test
  void acceptsRunningPoundProcessIfNoSessionsWereRestored() {
    binding.selectProcessToReplicate(FIRST, null);
    assertThat(binding.isSameProcessElseRecordRestart(FIRST)).isTrue();
  }

  @Test
  void rejectsPoundProcessIfNoneWasConnectedAtBindTime() {
    binding.selectProcessToReplicate(null, null);
    assertThat(binding.isSameProcessElseRecordRestart(FIRST)).isFalse();
  }

  @Test
  void acceptsRestartedPoundOnSecondAttemptEvenIfSessionRestoreFailed() {
    binding.selectProcessToReplicate(FIRST, FIRST);
    assertThat(binding.isSameProcessElseRecordRestart(SECOND)).isFalse();
    // the write to the second process failed, and the node continues anyway
    binding.selectProcessToReplicate(SECOND, FIRST);
    assertThat(binding.isSameProcessElseRecordRestart(SECOND)).isTrue();
  }
}
