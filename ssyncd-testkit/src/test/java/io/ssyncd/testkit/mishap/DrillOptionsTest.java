package io.ssyncd.testkit.mishap;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DrillOptionsTest {
  private static List<Scenario> rounds(int seed) {
    return DrillOptions.parse("--seed", "" + seed, "--rounds", "" + MishapCatalog.ALL.size())
        .createScenarioForEachRound();
  }

  @Test
  void randomSeedDeterminesTheFaultScenarios() {
    assertThat(rounds(7)).isEqualTo(rounds(7)).isNotEqualTo(rounds(8));
  }

  @Test
  void generatedScenariosCoverEveryFaultAndHaveOneOrTwoFaultsEach() {
    assertThat(MishapCatalog.ALL)
        .extracting(Mishap::name)
        .hasSizeGreaterThan(25)
        .doesNotHaveDuplicates();
    assertThat(rounds(7))
        .extracting(round -> round.steps().get(0).mishap())
        .containsExactlyInAnyOrderElementsOf(MishapCatalog.ALL);
    assertThat(rounds(7)).extracting(round -> round.steps().size()).containsOnly(1, 2);
  }

  @Test
  void printedScenariosParseBackToTheSameScenarios() {
    String printed = rounds(7).stream().map(Scenario::toString).collect(Collectors.joining(","));

    assertThat(DrillOptions.parse("--only", printed).createScenarioForEachRound())
        .isEqualTo(rounds(7));
  }

  @Test
  void rejectsInvalidArgumentsAndNamesThem() {
    assertRejected("no-such-mishap", "--only", "no-such-mishap");
    assertRejected("reboot@nobody", "--only", "reboot@nobody");
    assertRejected("--rounds", "--rounds", "0");
    assertRejected("--seed", "--seed");
    assertRejected("loose", "--gate", "loose");
    assertRejected("loud", "loud");
  }

  @Test
  void releaseWithoutHaproxyGetsNeitherItsFarmNorItsMishaps(@TempDir Path release) {
    DrillOptions options =
        DrillOptions.parse("--distribution", release.toString(), "--seed", "7", "--rounds", "200");

    assertThat(options.farms()).containsExactly(FarmKind.HTTP, FarmKind.NFT, FarmKind.RECENT);
    assertThat(options.createScenarioForEachRound().toString()).doesNotContain("haproxy");
    assertRejected("haproxy-hung", "--distribution", release.toString(), "--only", "haproxy-hung");
  }

  private static void assertRejected(String named, String... args) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DrillOptions.parse(args).createScenarioForEachRound())
        .withMessageContaining(named);
  }
}
