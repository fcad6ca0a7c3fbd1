package io.ssyncd.node.warning;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Warning;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class WarningGroupsTest {
  /**
   * Creates a warning from a string of the form "code member subject". The string is also the
   * warning's text.
   */
  private static Warning warning(String text) {
    String[] words = text.split(" ", 3);
    return new Warning(words[0], text, Map.of("member", words[1], "subject", words[2]));
  }

  private static List<List<String>> groups(String... warnings) {
    return WarningGroups.groupByCause(
            List.of(warnings).stream().map(WarningGroupsTest::warning).toList())
        .stream()
        .map(group -> group.stream().map(Warning::text).toList())
        .toList();
  }

  @Test
  void groupsWriteFailureWithThePoundOutageThatCausedIt() {
    assertThat(
            groups(
                "promotion-late lb1 cluster",
                "sink-failed lb1 http shop",
                "pound-unreachable lb1 http shop",
                "sink-partial lb1 http blog"))
        .containsExactly(
            List.of(
                "pound-unreachable lb1 http shop",
                "promotion-late lb1 cluster",
                "sink-failed lb1 http shop"),
            List.of("sink-partial lb1 http blog"));
  }

  @Test
  void writeFailureIsNotGroupedWithUnrelatedWarning() {
    assertThat(groups("table-slow lb1 recent", "sink-failed lb1 recent")).hasSize(2);
  }

  @Test
  void notReadyWarningIsGroupedWithMissingTableWarning() {
    assertThat(groups("table-slow lb1 recent", "table-missing lb1 recent", "not-ready lb1 recent"))
        .containsExactly(
            List.of("table-slow lb1 recent"),
            List.of("table-missing lb1 recent", "not-ready lb1 recent"));
  }

  @Test
  void groupsWarningsAboutTheSameUnreachableMember() {
    assertThat(groups("not-ready lb2 nft", "member-unreachable lb2 cluster", "not-ready lb3 nft"))
        .containsExactly(
            List.of("member-unreachable lb2 cluster", "not-ready lb2 nft"),
            List.of("not-ready lb3 nft"));
  }

  @Test
  void warningsWithDifferentAdviceAreNotGrouped() {
    WarningType deaf = PoundWarning.POUND_DEAF;
    List<Warning> warnings =
        List.of(
            deaf.createWarning("a", WarningField.PID.withValue(1)),
            deaf.createWarning("b", WarningField.PID.withValue(2)));

    assertThat(WarningGroups.groupByCause(warnings)).hasSize(2);
  }

  /**
   * Also shows that the cause relation between warnings has no cycle, which would overflow the
   * stack.
   */
  @Test
  void everyWarningAppearsInExactlyOneGroup() {
    long seed = 32;
    Random random = new Random(seed);
    List<Warning> all = new ArrayList<>();
    for (WarningType entry : WarningCatalogue.all()) {
      all.add(warning(entry.code() + " lb1 nft"));
    }
    for (int round = 0; round < 200; round++) {
      Collections.shuffle(all, random);
      List<Warning> some = all.subList(0, 1 + random.nextInt(all.size()));

      assertThat(WarningGroups.groupByCause(some).stream().flatMap(List::stream))
          .as("seed %d, round %d", seed, round)
          .containsExactlyInAnyOrderElementsOf(some);
    }
  }
}
