package io.ssyncd.haproxy.table;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class TurnoverTest {
  private static final int SIZE = 100_000;

  private final Turnover turnover = new Turnover(/* expireMs= */ 1_800_000);
  private long nowMs = 1_000_000;

  private void addKeys(int count, long intervalMs) {
    for (int i = 0; i < count; i++) {
      nowMs += intervalMs;
      turnover.onNewKey(SIZE, nowMs);
    }
  }

  @Test
  void aTableWhoseEntriesExpireBeforeItIsFullReplicatesNoFurtherUses() {
    addKeys(5000, 20);
    assertThat(turnover.maxUnreplicatedMs(nowMs)).isEqualTo(Long.MAX_VALUE);
  }

  @Test
  void aFloodReplicatesUsesBeforeTheTableIsFullAndUntilItEnds() {
    addKeys(2001, 1);
    assertThat(turnover.maxUnreplicatedMs(nowMs)).isEqualTo(1000);
    assertThat(turnover.maxUnreplicatedMs(nowMs + 5000)).isEqualTo(5000);
    assertThat(turnover.maxUnreplicatedMs(nowMs + 18_000)).isEqualTo(Long.MAX_VALUE);
  }
}
