package io.ssyncd.daemon.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LineDiffTest {
  private static String lines(int from, int to) {
    return IntStream.rangeClosed(from, to).mapToObj(i -> i + "\n").collect(Collectors.joining());
  }

  @Test
  void showsThreeContextLinesAroundAChange() {
    assertThat(LineDiff.diff(lines(1, 20), lines(1, 9) + "ten\n" + lines(11, 20)))
        .containsExactly("@@ line 7", " 7", " 8", " 9", "-10", "+ten", " 11", " 12", " 13");
    assertThat(LineDiff.diff(lines(1, 3), lines(1, 3))).isEmpty();
    assertThat(LineDiff.diff("", "a\n")).containsExactly("@@ line 1", "+a");
    assertThat(LineDiff.diff("a\n", "a"))
        .containsExactly("@@ line 1", "-a", "+a (no newline at the end)");
  }

  @Test
  void distantChangesGetSeparateHunks() {
    String after = "zero\n" + lines(1, 20).replace("20\n", "");
    assertThat(LineDiff.diff(lines(1, 20), after))
        .containsExactly(
            "@@ line 1", "+zero", " 1", " 2", " 3", "@@ line 18", " 17", " 18", " 19", "-20");
  }

  @Test
  void applyingDiffToOldTextYieldsNewText() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    for (int round = 0; round < 200; round++) {
      List<String> before = randomLines(random);
      List<String> after = randomLines(random);
      assertThat(applyDiff(before, LineDiff.diff(text(before), text(after))))
          .as("seed %d, round %d: %s", seed, round, before)
          .isEqualTo(after);
    }
  }

  private static List<String> randomLines(Random random) {
    return random.ints(random.nextInt(30), 0, 5).mapToObj(i -> "line" + i).toList();
  }

  private static String text(List<String> lines) {
    return lines.stream().map(line -> line + "\n").collect(Collectors.joining());
  }

  /** Applies a diff to a list of lines, as patch(1) does. */
  private static List<String> applyDiff(List<String> before, List<String> diff) {
    List<String> after = new ArrayList<>();
    int at = 0;
    for (String line : diff) {
      if (line.startsWith("@@ line ")) {
        while (after.size() < Integer.parseInt(line.substring(8)) - 1) {
          after.add(before.get(at++));
        }
      } else if (line.startsWith("+")) {
        after.add(line.substring(1));
      } else {
        assertThat(before.get(at++)).isEqualTo(line.substring(1));
        if (line.startsWith(" ")) {
          after.add(line.substring(1));
        }
      }
    }
    after.addAll(before.subList(at, before.size()));
    return after;
  }

  @Test
  void largeInsertionKeepsOnlyItsContext() {
    List<String> diff = LineDiff.diff(lines(1, 50) + lines(9_001, 9_050), lines(1, 9_050));
    assertThat(diff).startsWith("@@ line 48", " 48").endsWith(" 9003").hasSize(1 + 6 + 8_950);
  }

  @Test
  void fewChangesInALargeFileStayMinimal() {
    assertThat(LineDiff.diff(lines(1, 40_000), lines(2, 39_999))).hasSize(2 * (1 + 3 + 1));
  }

  /** A minimal diff of these texts would take 10^10 steps. */
  @Test
  void largeUnrelatedTextsFallBackToFullReplacement() {
    List<String> diff = LineDiff.diff(lines(1, 100_000), lines(200_000, 300_000));
    assertThat(diff).hasSize(1 + 100_000 + 100_001);
  }
}
