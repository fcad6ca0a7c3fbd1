package io.ssyncd.system.packaging;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.Runbook;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the tutorial's text and files. {@link PackageTest} runs its commands. */
class TutorialTest {
  private final List<Runbook.Line> commands = Runbook.read(TutorialHosts.PAGE).commands();

  @Test
  void tutorialHasAtMostEightCommandsPerHost() {
    Map<String, Long> counts =
        commands.stream()
            .flatMap(line -> TutorialHosts.hostsForPrompt(line.host()).stream())
            .collect(groupingBy(host -> host, counting()));

    assertThat(counts).containsOnlyKeys("lb1", "lb2", "lb3", "ca", "web1", "web2");
    assertThat(counts).allSatisfy((host, count) -> assertThat(count).as(host).isBetween(1L, 8L));
  }

  @Test
  void tutorialHasExactlyOneShellCommandPerLine() throws IOException {
    assertThat(Files.readAllLines(Path.of("../docs", TutorialHosts.PAGE)))
        .filteredOn(line -> line.startsWith("    "))
        .hasSameSizeAs(commands)
        .noneMatch(line -> line.matches(".*[;&|`(].*"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"vip-follows-leader.conf", "vip-follows-leader-no-pound.conf"})
  void keepalivedExamplesRecommendTheShippedSystemdOverride(String example) throws IOException {
    List<String> recommended =
        Files.readAllLines(Path.of("../deploy/keepalived", example)).stream()
            .dropWhile(line -> !line.equals("#   [Unit]"))
            .takeWhile(line -> line.startsWith("#   "))
            .map(line -> line.substring(4))
            .toList();

    assertThat(Files.readAllLines(Path.of("../deploy/systemd/keepalived.conf")))
        .filteredOn(line -> !line.isEmpty() && !line.startsWith("#"))
        .isNotEmpty()
        .isEqualTo(recommended);
  }
}
