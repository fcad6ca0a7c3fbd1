package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.peer.TableCapacity;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class TableCapacitiesTest {
  private static final int UNKNOWN = Integer.MAX_VALUE;

  private final TableCapacities capacities = new TableCapacities();

  private TableCapacity update(int ownSize, Map<String, Integer> reported, String... members) {
    capacities.update(
        Map.of("shop", ownSize),
        reported.entrySet().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, each -> Map.of("shop", each.getValue()))),
        Set.of(members),
        Set.of());
    return capacities.of("shop");
  }

  private static TableCapacity capacity(int size, boolean mayBeLarger) {
    return new TableCapacity(size, mayBeLarger, /* keepsOldest= */ false);
  }

  @Test
  void theLargestSizeCountsUntilItsBalancerShrinksOrIsRemoved() {
    assertThat(update(10, Map.of("lb2", 30, "lb3", 20), "lb2", "lb3"))
        .isEqualTo(capacity(30, false));
    assertThat(update(10, Map.of(), "lb2", "lb3")).isEqualTo(capacity(30, false));
    assertThat(update(10, Map.of("lb2", UNKNOWN), "lb2", "lb3")).isEqualTo(capacity(30, false));
    assertThat(update(10, Map.of("lb2", 5), "lb2", "lb3")).isEqualTo(capacity(20, false));
    assertThat(update(10, Map.of(), "lb2")).isEqualTo(capacity(10, false));
  }

  @Test
  void aBalancerThatHasNeverReportedASizeMayHaveALargerTable() {
    assertThat(update(UNKNOWN, Map.of(), "lb2")).isEqualTo(TableCapacity.UNKNOWN);
    assertThat(update(10, Map.of(), "lb2")).isEqualTo(capacity(10, true));
    assertThat(update(10, Map.of("lb2", UNKNOWN), "lb2")).isEqualTo(capacity(10, true));
  }
}
