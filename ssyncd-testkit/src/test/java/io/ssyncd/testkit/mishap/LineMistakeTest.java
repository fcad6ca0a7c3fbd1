package io.ssyncd.testkit.mishap;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LineMistakeTest {
  private static final String CONFIG =
      """
      # A comment.
      data-dir = "/testbed/lb1/data"
      script "/usr/bin/curl -o /dev/null"
      priority 103
      address 10.0.0.100/24
      enabled = true
      """;

  private static List<LineMistake> mistakes() {
    Random random = new Random(1);
    return IntStream.range(0, 500)
        .mapToObj(i -> LineMistake.make(CONFIG, Path.of("/testbed/lb1"), random))
        .toList();
  }

  @Test
  void changesOrDeletesExactlyOneSetting() {
    for (LineMistake mistake : mistakes()) {
      List<String> lines = mistake.text().lines().toList();
      assertThat(CONFIG.lines().filter(line -> !lines.contains(line)))
          .as(mistake.description())
          .singleElement()
          .isNotEqualTo("# A comment.");
    }
    assertThat(mistakes())
        .extracting(LineMistake::description)
        .contains("deleted `priority 103`", "changed `enabled = true` to `enabled = false`");
  }

  @Test
  void neverLeadsToAnotherPathOnTheRealHost() {
    for (LineMistake mistake : mistakes()) {
      assertThat(mistake.text()).contains(" = \"/testbed/lb1/data");
      if (mistake.text().contains("/usr/")) {
        assertThat(mistake.text()).contains("\"/usr/bin/curl ", " /dev/null\"");
      }
    }
  }
}
