package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.testkit.HaproxyProcess;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A real HAProxy with more tables than {@code tune.peers.max-updates-at-once}. */
@Tag("haproxy")
class ManyTablesTest extends HaproxyFixture {
  private static String sections(int tables, String tuning) {
    return IntStream.range(1, tables)
            .mapToObj(i -> "table shop" + i + " type ip size 10\n")
            .collect(Collectors.joining())
        + STICKY
        + "global\n"
        + tuning;
  }

  /** A release with the upstream fix needs no advice, and must get none. */
  @ParameterizedTest
  @CsvSource({"201, ''", "700, ''", "60, tune.peers.max-updates-at-once 50"})
  void replicatesOnceTheAdviceIsFollowed(int tables, String tuning) throws Exception {
    HaproxyProcess haproxy = configure(sections(tables, tuning)).start();
    Balancer balancer = new Balancer(haproxy);
    await(() -> balancer.link().tables() != null || balancer.link().hasTooManyTables());

    if (balancer.link().hasTooManyTables()) {
      balancer.awaitWarning(
          "haproxy-release-faulty", tables + " stick tables", Readiness.State.CATCHING_UP);
      Matcher advice =
          Pattern.compile("\"(.*)\"").matcher(balancer.link().status().warnings().get(0).text());
      assertThat(advice.find()).isTrue();
      haproxy.configure(sections(tables, advice.group(1))).reload();
    }

    populate(balancer.lead());
    assertThat(balancer.link().status().warnings()).isEmpty();
  }
}
