package io.ssyncd.testkit.differential;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ScenarioTest {
  private static final List<Scenario> HUNDRED_ROUNDS =
      IntStream.range(0, 100)
          .mapToObj(
              seed ->
                  Scenario.generate(Sites.ALL.get(seed % Sites.ALL.size()), seed % 2 == 0, seed))
          .toList();

  @Test
  void siteAndSeedDetermineTheScenario() {
    for (Scenario scenario : HUNDRED_ROUNDS) {
      assertThat(Scenario.generate(scenario.site(), scenario.active(), scenario.seed()))
          .isEqualTo(scenario);
    }
  }

  @Test
  void hundredRoundsContainEveryKindOfStepAndChange() {
    List<Step> steps = HUNDRED_ROUNDS.stream().flatMap(each -> each.steps().stream()).toList();

    assertThat(steps.stream().<Class<?>>map(Step::getClass))
        .contains(Step.class.getPermittedSubclasses());
    assertThat(
            steps.stream()
                .filter(Step.Deploy.class::isInstance)
                .map(step -> ((Step.Deploy) step).change()))
        .contains(Deployment.Change.values());
  }

  @Test
  void trafficFollowsEveryFailoverAndEveryCrashedHostBootsAgain() {
    for (Scenario scenario : HUNDRED_ROUNDS) {
      List<Step> steps = scenario.steps();
      assertThat(steps)
          .anyMatch(step -> step instanceof Step.Crash || step instanceof Step.Handover);
      for (int i = 0; i < steps.size(); i++) {
        if (steps.get(i) instanceof Step.Handover || steps.get(i) instanceof Step.Crash) {
          assertThat(steps.get(i + 1)).isInstanceOf(Step.Traffic.class);
        }
        if (steps.get(i) instanceof Step.Crash) {
          assertThat(steps.get(i + 2)).isInstanceOf(Step.ChangeBans.class);
          assertThat(steps.get(i + 3)).isInstanceOf(Step.Boot.class);
        }
      }
    }
  }
}
