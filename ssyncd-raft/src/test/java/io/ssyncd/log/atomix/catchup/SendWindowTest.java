package io.ssyncd.log.atomix.catchup;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SendWindowTest {
  @ParameterizedTest
  @CsvSource({"100000, 1", "1000000, 30", "20000000, 30", "3000000, 200"})
  void fillsTheLinkWithoutALongQueue(long bytesPerSecond, long roundTripMillis) {
    SendWindow window = new SendWindow();
    long chunkMillis = SendWindow.MIN_BYTES * 1000L / bytesPerSecond;
    for (int chunk = 0; chunk < 1_000; chunk++) {
      long millis =
          Math.max(roundTripMillis + chunkMillis, window.bytes() * 1000L / bytesPerSecond);
      assertThat(millis).isLessThan(roundTripMillis + 2 * chunkMillis + 150);
      window.onAcknowledged(SendWindow.MIN_BYTES, TimeUnit.MILLISECONDS.toNanos(millis));
    }
    assertThat((long) window.bytes()).isGreaterThan(bytesPerSecond * roundTripMillis / 1000);
  }
}
