package io.ssyncd.haproxy.share;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.TestEntries;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProposalPacingTest {
  @ParameterizedTest
  @CsvSource({"1, false, 5", "1000, false, 20", "40, true, 20", "200, true, 50", "1000, true, 80"})
  void onlyAHeavyFloodDelaysTheNextRequestByMoreThan20Ms(int keys, boolean flood, long pauseMs) {
    ProposalSchedule schedule = new ProposalSchedule(Duration.ofSeconds(1), key -> false, 0);
    schedule.onSent(/* dueNanos= */ 0, keys, flood, /* nowNanos= */ 0);

    schedule.add(TestEntries.key("next"), 0, 0);

    assertThat(schedule.nextNanos()).isEqualTo(Duration.ofMillis(pauseMs).toNanos());
  }
}
