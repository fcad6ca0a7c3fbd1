package io.ssyncd.haproxy.link;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UpdateLimitTest {
  private final UpdateLimit limit = new UpdateLimit();

  @ParameterizedTest
  @CsvSource({
    "201 201, true",
    "0 60 60 60, true",
    "201, false",
    "201 0 201, false",
    "201 201 0, false",
    "120 170, false",
    "1 1, false"
  })
  void onlyRepeatedStallsWithTheSameTablesCount(String stalls, boolean exceeded) {
    Stream.of(stalls.split(" ")).map(Integer::valueOf).forEach(limit::onConnectionFailed);

    assertThat(limit.isExceeded()).isEqualTo(exceeded);
    limit.onReadCompleted();
    assertThat(limit.warning()).isNull();
  }

  @Test
  void neverAdvisesALimitBelowTheNumberOfTables() {
    Pattern advice = Pattern.compile("max-updates-at-once (\\d+)");
    for (int tables = 2; tables < 1000; tables++) {
      limit.onConnectionFailed(tables);
      limit.onConnectionFailed(tables);
      String text = limit.warning().text() + UpdateLimit.adviseOnFullBuffer(tables);

      assertThat(advice.matcher(text).results().mapToInt(it -> Integer.parseInt(it.group(1))).min())
          .hasValue(tables < 200 ? Math.max(50, tables) : 2 * tables);
    }
  }
}
