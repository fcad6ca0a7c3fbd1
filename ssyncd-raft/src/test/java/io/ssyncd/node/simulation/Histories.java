package io.ssyncd.node.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the histories of a test on all cores. {@code -Dssyncd.seed} selects the first one, and
 * {@code -Dssyncd.rounds} their number. A run of one round also logs its whole trace. A run ends at
 * its first failure, unless {@code -Dssyncd.keep-going=true} is set.
 */
public final class Histories {
  private static final Logger log = LoggerFactory.getLogger(Histories.class);
  private static final long SEED = Long.getLong("ssyncd.seed", 1);

  private static final boolean KEEP_GOING = Boolean.getBoolean("ssyncd.keep-going");
  private static final int TRACED_ROUNDS = Integer.getInteger("ssyncd.rounds", 10);
  private static final int PROGRESS_INTERVAL = 500;

  private Histories() {}

  public static void assertAllPass(Supplier<ProxyKind> proxies, int defaultRounds) {
    int rounds = Integer.getInteger("ssyncd.rounds", defaultRounds);
    long began = System.nanoTime();
    List<History.Result> results = run(proxies, rounds);
    results.get(0).trace().forEach(log::info);
    Map<Exemption, Long> exemptions = new EnumMap<>(Exemption.class);
    results.forEach(
        result -> result.exemptions().forEach((key, n) -> exemptions.merge(key, n, Long::sum)));
    long requests = results.stream().mapToLong(History.Result::requests).sum();
    long healthy = results.stream().mapToLong(History.Result::healthyStatuses).sum();
    log.info(
        "{} histories from seed {} took {} ms: {} events, {} statuses with exit code 0, and {}"
            + " requests, of which these were exempt: {}",
        results.size(),
        SEED,
        (System.nanoTime() - began) / 1_000_000,
        results.stream().mapToLong(History.Result::events).sum(),
        healthy,
        requests,
        exemptions);

    List<AssertionError> failures =
        results.stream().map(History.Result::failure).filter(each -> each != null).toList();

    if (!failures.isEmpty()) {
      throw new AssertionError(
          "%d of %d histories failed. Replay one with -Dssyncd.rounds=1 and its seed.%n%s"
              .formatted(failures.size(), results.size(), failures.get(0).getMessage()),
          failures.get(0).getCause());
    }
    assertThat(requests).as("served requests").isGreaterThan(100L * rounds);
    assertThat(healthy).as("statuses with exit code 0").isGreaterThan(rounds);
  }

  /** Returns the results in the order of their seeds. */
  private static List<History.Result> run(Supplier<ProxyKind> proxies, int rounds) {
    AtomicLong nextSeed = new AtomicLong(SEED);
    Map<Long, History.Result> results = new ConcurrentSkipListMap<>();
    Runnable worker =
        () -> {
          for (long seed; (seed = nextSeed.getAndIncrement()) < SEED + rounds; ) {
            History.Result result = History.run(seed, proxies.get(), /* withTrace= */ rounds == 1);
            results.put(seed, result);
            if (result.failure() != null) {
              log.error("{}", result.failure().getMessage());
              nextSeed.addAndGet(KEEP_GOING ? 0 : rounds);
            }
            if ((seed - SEED + 1) % PROGRESS_INTERVAL == 0) {
              log.info("The run has reached seed {}.", seed);
            }
          }
        };
    Collections.nCopies(Runtime.getRuntime().availableProcessors(), worker).parallelStream()
        .forEach(Runnable::run);
    return List.copyOf(results.values());
  }

  /** Writes the traces of {@code -Dssyncd.rounds} histories, or of ten, with their event counts. */
  public static void writeTraces(Supplier<ProxyKind> proxies, Path file) throws IOException {
    List<String> lines = new ArrayList<>();
    for (long seed = SEED; seed < SEED + TRACED_ROUNDS; seed++) {
      History.Result result = History.run(seed, proxies.get(), /* withTrace= */ true);
      lines.addAll(result.trace());
      lines.add("Seed " + seed + " had " + result.events() + " events.");
    }
    Files.write(file, lines);
  }

  /**
   * Compares traces with those of another JVM, in which hash codes and the order of sets differ.
   *
   * @param program its main method calls {@link #writeTraces} with the same proxies, and with its
   *     argument as the file
   */
  public static void assertAnotherJvmRepeatsTheTraces(
      Supplier<ProxyKind> proxies, Class<?> program, Path directory)
      throws IOException, InterruptedException {
    Path own = directory.resolve("own");
    Path other = directory.resolve("other");
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Dssyncd.seed=" + SEED,
                "-Dssyncd.rounds=" + TRACED_ROUNDS,
                "-cp",
                System.getProperty("java.class.path"),
                program.getName(),
                other.toString())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      writeTraces(proxies, own);
      assertThat(process.waitFor()).as("%s", Files.readString(output)).isZero();
    } finally {
      process.destroyForcibly();
    }
    assertThat(other).as("the traces from seed %d", SEED).hasSameTextualContentAs(own);
  }

  public static void assertSeedRepeatsItsTrace(Supplier<ProxyKind> proxies) {
    History.Result first = History.run(SEED, proxies.get(), /* withTrace= */ true);
    History.Result second = History.run(SEED, proxies.get(), /* withTrace= */ true);

    assertThat(second.trace()).as("the trace of seed %d", SEED).isEqualTo(first.trace());
    assertThat(second.events()).as("the events of seed %d", SEED).isEqualTo(first.events());
    assertThat(first.trace()).hasSizeGreaterThan(100);
  }
}
