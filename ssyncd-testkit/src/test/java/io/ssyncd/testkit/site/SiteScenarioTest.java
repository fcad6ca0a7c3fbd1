package io.ssyncd.testkit.site;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.site.Scenario.DaemonFault;
import io.ssyncd.testkit.site.Scenario.Event;
import io.ssyncd.testkit.site.Scenario.Failure;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class SiteScenarioTest {
  private final List<Scenario> scenarios =
      LongStream.rangeClosed(1, 60).mapToObj(Scenario::generate).toList();

  @Test
  void replaysASeed() {
    assertThat(Scenario.generate(60)).isEqualTo(scenarios.get(59));
  }

  @Test
  void coversEveryFaultEventAndSubsetInSixtyRounds() {
    assertThat(scenarios.stream().flatMap(each -> each.failures().stream()).map(Failure::fault))
        .contains(DaemonFault.values());
    assertThat(scenarios.stream().flatMap(each -> each.events().stream())).contains(Event.values());
    assertThat(
            scenarios.stream()
                .map(each -> each.failures().stream().map(Failure::host).sorted().toList())
                .distinct())
        .hasSize(8);
  }
}
