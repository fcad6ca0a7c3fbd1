package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class VipFlapDetectorTest {
  private static final long SECOND = 1_000_000_000L;

  private final VipFlapDetector detector = new VipFlapDetector(Duration.ofSeconds(5));

  @Test
  void warnsFromTheFourthMoveUntilTheVipHasStayedForAMinute() {
    for (int move = 0; move < 4; move++) {
      assertThat(detector.warning()).isNull();
      detector.record(move % 2 == 0, false, move * SECOND);
    }
    assertThat(detector.warning()).isNotNull();

    detector.record(false, false, 61 * SECOND);
    assertThat(detector.warning()).isNull();
    assertThat(detector.moveCount()).isEqualTo(4);
  }

  @Test
  void countsMovesThatFollowTheLeaderWithoutAWarning() {
    for (int move = 0; move < 8; move++) {
      detector.record(move % 2 == 0, true, move * SECOND);
    }

    assertThat(detector.warning()).isNull();
    assertThat(detector.moveCount()).isEqualTo(8);
  }
}
