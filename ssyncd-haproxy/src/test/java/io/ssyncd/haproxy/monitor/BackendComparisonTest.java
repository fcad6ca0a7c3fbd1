package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.ProxySection;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A balancer is a list of backends. The prefix + marks one that was added, ! one that is
 * unpublished, and - one that was deleted.
 */
class BackendComparisonTest {
  private final BackendComparison comparison = new BackendComparison(new MapGlobs(List.of("acme")));

  private static Backends backends(String text) {
    if (text.equals("unknown")) {
      return null;
    }
    String config =
        Stream.of(text.split(" "))
            .filter(word -> !word.contains("+"))
            .map(word -> "backend " + word.replaceAll("\\W", "") + "\n")
            .collect(Collectors.joining());
    Map<String, Boolean> running =
        Stream.of(text.split(" "))
            .filter(word -> !word.contains("-"))
            .collect(Collectors.toMap(word -> word.replaceAll("\\W", ""), it -> !it.contains("!")));
    return Backends.of(running, ProxySection.parseAll(config, "", null), running.keySet());
  }

  private Findings compareLasting(boolean leading, String here, String there) throws IOException {
    Inventory sent =
        new Inventory(
            new TreeMap<>(), List.of(), List.of(), null, false, Set.of(), backends(there));
    OtherBalancers others =
        new OtherBalancers(
            leading,
            leading ? "self" : "lb2",
            new TreeMap<>(Map.of("lb2", Inventory.decode(sent.encode()))),
            Set.of());
    Findings found = new Findings();
    comparison.compare(backends(here), List.of(), others, 0, found);
    assertThat(found.warnings()).isEmpty();
    comparison.compare(
        backends(here), List.of(), others, ServerComparison.OUTAGE_DELAY.toNanos(), found);
    return found;
  }

  @ParameterizedTest
  @CsvSource({
    "false, a !b,  a b,  b (unpublished or deleted here, STATE_LOST",
    "true,  a !b,  a b,  b (unpublished or deleted here, NONE",
    "false, a -b,  a b,  b (unpublished or deleted here, STATE_LOST",
    "false, a !+b, a +b, b (unpublished or deleted here, STATE_LOST",
    "false, a,     a +b, b (missing here, STATE_LOST",
    "true,  a,     a +b, b (missing here, NONE",
    "false, unknown, a +b, b (missing here, STATE_LOST"
  })
  void namesABackendThatOnlyAnotherBalancerServes(
      boolean leading, String here, String there, String expected, Readiness.Impact impact)
      throws IOException {
    Findings found = compareLasting(leading, here, there);

    assertThat(found.warnings()).map(Warning::text).singleElement().asString().contains(expected);
    assertThat(found.readiness().impact()).isEqualTo(impact);
  }

  @ParameterizedTest
  @CsvSource({
    "a !b, a !b",
    "a !b, a",
    "a -b, a !b",
    "a b, a !b",
    "a, a b",
    "a b, a +b",
    "a, a !+b",
    "a !acme, a acme",
    "a !b, unknown"
  })
  void harmlessDifferencesAreNotReported(String here, String there) throws IOException {
    assertThat(compareLasting(/* leading= */ false, here, there).warnings()).isEmpty();
  }

  @Test
  void firstListingReplacesAnUnreadableConfiguration() {
    assertThat(Backends.of(Map.of("a", true, "new", true), List.of(), Set.of("a", "gone")))
        .isEqualTo(new Backends(Set.of("a", "new"), Set.of("new"), Set.of("gone")));
  }
}
