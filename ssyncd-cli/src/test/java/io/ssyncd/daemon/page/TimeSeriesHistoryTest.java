package io.ssyncd.daemon.page;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TimeSeriesHistoryTest {
  private static final Instant AT = Instant.parse("2026-01-01T03:00:00Z");
  private static final List<String> SHOP = List.of("http", "shop");
  private static final List<String> API = List.of("http", "api");

  private final TimeSeriesHistory history = new TimeSeriesHistory(Duration.ofSeconds(20));

  private void add(long seconds, Map<List<String>, Long> values) {
    history.recordSamples(seconds * 1_000, AT.plusSeconds(seconds), values);
  }

  private String values(List<String> name) {
    for (JsonNode one : history.toJson().path("series")) {
      if (one.path("path").path(1).asText().equals(name.get(1))) {
        return one.path("values").toString();
      }
    }
    return "none";
  }

  @Test
  void keepsLatestValuePerIntervalInChronologicalOrder() {
    add(0, Map.of(SHOP, 7L));
    add(10, Map.of(SHOP, 8L));
    add(20, Map.of(SHOP, 9L));

    assertThat(values(SHOP)).isEqualTo("[8,9]");
    assertThat(history.toJson().path("at").asText()).isEqualTo("2026-01-01T03:00:20Z");
  }

  @Test
  void recordsZeroForMissingMetricAndNullForMissedSample() {
    add(0, Map.of(SHOP, 7L));
    add(60, Map.of(API, 5L));

    assertThat(values(SHOP)).isEqualTo("[7,null,null,0]");
    assertThat(values(API)).isEqualTo("[0,0,0,5]");
  }

  @Test
  void unknownValueIsNullNotZero() {
    add(0, Map.of(SHOP, 7L));
    add(20, Map.of(SHOP, -1L));

    assertThat(values(SHOP)).isEqualTo("[7,null]");
  }

  @Test
  void dropsSeriesOlderThanTheRetentionWindow() {
    add(0, Map.of(SHOP, 7L));
    for (int step = 1; step <= TimeSeriesHistory.STEPS; step++) {
      add(step * 20L, Map.of(API, 1L));
    }

    assertThat(values(SHOP)).isEqualTo("none");
    assertThat(history.toJson().path("series").path(0).path("values"))
        .hasSize(TimeSeriesHistory.STEPS);
  }

  @Test
  void longSamplingGapDiscardsEarlierValues() {
    add(0, Map.of(SHOP, 7L));
    add(10_000_000, Map.of(SHOP, 8L));

    assertThat(values(SHOP)).endsWith("null,8]").doesNotContain("7");
  }

  @Test
  void keepsBusiestBackendsWhenSeriesLimitIsExceeded() {
    Map<List<String>, Long> many = new HashMap<>();
    for (long i = 1; i <= 2 * TimeSeriesHistory.MAX_SERIES; i++) {
      many.put(List.of("http", "shop", "web", "10.0.0." + i), i);
    }
    many.put(API, 0L);
    add(0, many);

    JsonNode series = history.toJson().path("series");
    assertThat(series).hasSize(TimeSeriesHistory.MAX_SERIES);
    assertThat(history.toJson().path("more").asInt()).isEqualTo(TimeSeriesHistory.MAX_SERIES + 1);
    assertThat(values(API)).isEqualTo("[0]");
    assertThat(series)
        .filteredOn(one -> one.path("path").size() == 4)
        .allSatisfy(
            one ->
                assertThat(one.path("values").path(0).asInt())
                    .isGreaterThan(TimeSeriesHistory.MAX_SERIES));
  }
}
