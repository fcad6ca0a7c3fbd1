package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ProcessBindingTest {
  private static final PeerProcess FIRST = new PeerProcess(10, 1);
  private static final PeerProcess SECOND = new PeerProcess(10, 2);

  private final ProcessBinding binding = new ProcessBinding();

  @Test
  void acceptsOnlyTheProcessThatSessionsWereWrittenTo() {
    binding.bind(FIRST, FIRST);
    assertThat(binding.accepts(FIRST)).isTrue();
    assertThat(binding.accepts(SECOND)).isFalse();
    binding.bind(SECOND, SECOND);
    assertThat(binding.accepts(SECOND)).isTrue();
  }

  @Test
  void rejectsAProcessThatStartedAfterTheWrite() {
    binding.bind(SECOND, FIRST);
    assertThat(binding.accepts(SECOND)).isFalse();
  }

  @Test
  void acceptsTheCurrentProcessIfNothingWasWritten() {
    binding.bind(FIRST, null);
    assertThat(binding.accepts(FIRST)).isTrue();
  }

  @Test
  void rejectsPoundProcessThatConnectsOnlyAfterBinding() {
    binding.bind(null, null);
    assertThat(binding.accepts(FIRST)).isFalse();
  }

  @Test
  void replacementProcessIsRejectedOnlyOnce() {
    binding.bind(FIRST, FIRST);
    assertThat(binding.accepts(SECOND)).isFalse();
    // the write to the second process failed, and the node continues anyway
    binding.bind(SECOND, FIRST);
    assertThat(binding.accepts(SECOND)).isTrue();
  }
}
