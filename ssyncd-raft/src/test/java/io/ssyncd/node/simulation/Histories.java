package io.ssyncd.node.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.LongStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the histories of a test on all cores. {@code -Dssyncd.seed} selects the first one, and
 * {@code -Dssyncd.rounds} their number. A run of one round also logs its whole trace.
 */
public final class Histories {
  private static final Logger log = LoggerFactory.getLogger(Histories.class);
  private static final long SEED = Long.getLong("ssyncd.seed", 1);

  private Histories() {}

  public static void assertAllPass(Supplier<ProxyKind> proxies, int defaultRounds) {
    int rounds = Integer.getInteger("ssyncd.rounds", defaultRounds);
    long began = System.nanoTime();
    List<History.Result> results =
        LongStream.range(SEED, SEED + rounds)
            .parallel()
            .mapToObj(seed -> History.run(seed, proxies.get(), /* withTrace= */ rounds == 1))
            .toList();
    results.get(0).trace().forEach(log::info);
    Map<Exemption, Long> exemptions = new EnumMap<>(Exemption.class);
    results.forEach(
        result -> result.exemptions().forEach((key, n) -> exemptions.merge(key, n, Long::sum)));
    long requests = results.stream().mapToLong(History.Result::requests).sum();
    long healthy = results.stream().mapToLong(History.Result::healthyStatuses).sum();
    log.info(
        "{} histories from seed {} took {} ms: {} events, {} statuses with exit code 0, and {}"
            + " requests, of which these were exempt: {}",
        rounds,
        SEED,
        (System.nanoTime() - began) / 1_000_000,
        results.stream().mapToLong(History.Result::events).sum(),
        healthy,
        requests,
        exemptions);

    List<AssertionError> failures =
        results.stream().map(History.Result::failure).filter(each -> each != null).toList();
    failures.forEach(each -> log.error("{}", each.getMessage().lines().findFirst().orElseThrow()));
    if (!failures.isEmpty()) {
      throw new AssertionError(
          "%d of %d histories failed. Replay one with -Dssyncd.rounds=1 and its seed.%n%s"
              .formatted(failures.size(), rounds, failures.get(0).getMessage()),
          failures.get(0).getCause());
    }
    assertThat(requests).as("served requests").isGreaterThan(100L * rounds);
    assertThat(healthy).as("statuses with exit code 0").isGreaterThan(rounds);
  }

  public static void assertSeedRepeatsItsTrace(Supplier<ProxyKind> proxies) {
    History.Result first = History.run(SEED, proxies.get(), /* withTrace= */ true);
    History.Result second = History.run(SEED, proxies.get(), /* withTrace= */ true);

    assertThat(second.trace()).as("the trace of seed %d", SEED).isEqualTo(first.trace());
    assertThat(second.events()).as("the events of seed %d", SEED).isEqualTo(first.events());
    assertThat(first.trace()).hasSizeGreaterThan(100);
  }
}
