package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PoundRestartDetectorTest {
  private static final PeerProcess FIRST = new PeerProcess(10, 1);
  private static final PeerProcess SECOND = new PeerProcess(10, 2);

  private final PoundRestartDetector binding = new PoundRestartDetector();

  @Test
  void reportsRestartIfPoundProcessChanges() {
    binding.chooseExpectedPoundProcess(FIRST, FIRST);
    assertThat(binding.checkIsExpectedProcess(FIRST)).isTrue();
    assertThat(binding.checkIsExpectedProcess(SECOND)).isFalse();
    binding.chooseExpectedPoundProcess(SECOND, SECOND);
    assertThat(binding.checkIsExpectedProcess(SECOND)).isTrue();
  }

  @Test
  void reportsRestartIfPoundStartedAfterSessionsWereRestored() {
    binding.chooseExpectedPoundProcess(SECOND, FIRST);
    assertThat(binding.checkIsExpectedProcess(SECOND)).isFalse();
  }

  @Test
  void reportsNoRestartIfPoundProcessIsUnchanged() {
    binding.chooseExpectedPoundProcess(FIRST, null);
    assertThat(binding.checkIsExpectedProcess(FIRST)).isTrue();
  }

  @Test
  void assumesRestartIfNoEarlierPoundProcessIsKnown() {
    binding.chooseExpectedPoundProcess(null, null);
    assertThat(binding.checkIsExpectedProcess(FIRST)).isFalse();
  }

  @Test
  void reportsRestartOnlyOnceEvenIfSessionRestoreFails() {
    binding.chooseExpectedPoundProcess(FIRST, FIRST);
    assertThat(binding.checkIsExpectedProcess(SECOND)).isFalse();
    // the write to the second process failed, and the node continues anyway
    binding.chooseExpectedPoundProcess(SECOND, FIRST);
    assertThat(binding.checkIsExpectedProcess(SECOND)).isTrue();
  }
}
