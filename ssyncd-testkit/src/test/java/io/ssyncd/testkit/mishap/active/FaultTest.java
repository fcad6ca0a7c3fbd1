package io.ssyncd.testkit.mishap.active;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FaultTest {
  private static List<List<Fault>> rounds(long seed) {
    return IntStream.rangeClosed(1, 60).mapToObj(round -> Fault.ofRound(seed, round)).toList();
  }

  @Test
  void seedAndRoundNumberDetermineTheFaults() {
    assertThat(rounds(7)).isEqualTo(rounds(7)).isNotEqualTo(rounds(8)).doesNotHaveDuplicates();
  }

  @Test
  void sixtyRoundsCoverEveryKindWithOneToThreeFaultsEach() {
    assertThat(rounds(7).stream().flatMap(List::stream).map(Fault::kind))
        .containsOnly(Fault.Kind.values());
    assertThat(rounds(7)).extracting(List::size).containsOnly(1, 2, 3);
  }

  @Test
  void lastingFaultsOverlapAndEnd() {
    assertThat(rounds(7).stream().flatMap(List::stream).filter(fault -> !fault.kind().reloads()))
        .allMatch(fault -> fault.isActiveAt(1000) && !fault.isActiveAt(fault.endMs()));
  }
}
