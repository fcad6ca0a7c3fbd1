package io.ssyncd.system.conventions;

import static io.ssyncd.system.conventions.Checkout.TOP;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks that a random test's failure can be replayed, and that no retry can hide it. */
class SeedsAndRetriesTest {
  private static final int MAX_RETRIED_CLASSES = 8;

  private static final Pattern OWN_SEED =
      Pattern.compile(
          "new (Splittable)?Random\\((\\)|System\\.)|ThreadLocalRandom\\.|Math\\.random"
              + "|shuffle\\(\\w+\\)|(?i:seed) =\\s+System\\.");

  /** These choose only free addresses and the delays between threads, which no seed can repeat. */
  private static final Set<String> UNSEEDED = Set.of("LoopbackNetwork", "FaultyNetwork");

  @Test
  void noTestDrawsItsOwnSeed() throws IOException {
    Map<Path, String> sources = Checkout.testSources();
    sources.values().removeIf(OWN_SEED.asPredicate().negate());

    assertThat(sources.keySet())
        .map(Checkout::className)
        .as("tests that do not take their seed from the property ssyncd.seed")
        .containsExactlyInAnyOrderElementsOf(UNSEEDED);
  }

  @Test
  void onlyAFewSystemTestsWithAReasonAreRetried() throws IOException {
    List<String> lines = Files.readAllLines(TOP.resolve("build/retried-tests.txt"));
    List<String> retried =
        lines.stream().filter(line -> !line.isEmpty() && !line.startsWith("#")).toList();
    Map<Path, String> sources = Checkout.testSources();

    // With an empty list, Surefire would fall back to its default, and retry every test.
    assertThat(retried).hasSizeBetween(1, MAX_RETRIED_CLASSES);
    for (String name : retried) {
      assertThat(lines.get(lines.indexOf(name) - 1)).as("the reason for %s", name).startsWith("# ");
      List<Path> files =
          sources.keySet().stream()
              .filter(
                  file -> file.startsWith("ssyncd-tests") && Checkout.className(file).equals(name))
              .toList();
      assertThat(files).as("system tests named %s", name).hasSize(1);
      assertThat(sources.get(files.get(0)).lines())
          .as("%s must not be a random test", name)
          .filteredOn(Pattern.compile("Random|ssyncd\\.seed").asPredicate())
          .isEmpty();
    }
  }
}
