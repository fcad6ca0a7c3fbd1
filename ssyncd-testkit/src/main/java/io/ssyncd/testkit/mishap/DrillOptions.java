package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExampleHaproxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The command-line options of the fault injection test; {@code scripts/mishap-drill} documents
 * them.
 *
 * @param sessionsPerSecond new sessions per second in the mode {@code quiet}, which checks that
 *     load alone causes no unhealthy status
 * @param selectedTests the fault scenarios or handover methods given with {@code --only}; empty for
 *     all
 * @param distribution the directory of the distribution to test; null for this build
 */
record DrillOptions(
    TestMode mode,
    long seed,
    int rounds,
    int minutes,
    int sessionsPerSecond,
    SessionWriteCpuCost writeCost,
    PromotionGateMode promotionGateMode,
    FarmSelection farmSelection,
    List<String> selectedTests,
    @Nullable Path distribution) {
  /**
   * Selects which checks the fault injection test runs. The first command-line argument gives the
   * mode.
   */
  enum TestMode {
    MISHAPS,
    CI,
    HANDOVERS,
    MISTAKES,
    QUIET,
    NOISY,
    ACTIVE,
    ACTIVE_CI,
    LIST
  }

  /** The CPU time that the simulated Pound spends on each session that is written to it. */
  enum SessionWriteCpuCost {
    /**
     * The simulator spends as much CPU time on each session that ssyncd writes as the real Pound
     * 2.8a.15 does. The real Pound is slow, because it copies its entire receive buffer for each
     * session.
     */
    POUND,
    NONE
  }

  /** Which farms ssyncd replicates and the clients use. */
  enum FarmSelection {
    ALL,
    HAPROXY
  }

  private static final int DEFAULT_RATE = 1000;
  private static final int DEFAULT_MISHAP_ROUNDS = 50;
  private static final int DEFAULT_HANDOVER_ROUNDS = 10;
  private static final int DEFAULT_ACTIVE_ROUNDS = 60;
  private static final int DEFAULT_MINUTES = 10;
  private static final Set<String> NAMES =
      Set.of(
          "--seed",
          "--rounds",
          "--minutes",
          "--rate",
          "--write-cost",
          "--gate",
          "--farms",
          "--only",
          "--distribution");

  /**
   * Parses the arguments.
   *
   * @throws IllegalArgumentException with a message for the user
   */
  static DrillOptions parse(String... args) {
    Deque<String> words = new ArrayDeque<>(List.of(args));
    boolean hasMode = args.length > 0 && !args[0].startsWith("-");
    TestMode mode = hasMode ? parseEnum(TestMode.class, words.remove()) : TestMode.MISHAPS;
    Map<String, String> values = new HashMap<>();
    while (!words.isEmpty()) {
      String name = words.remove();
      if (!NAMES.contains(name) || words.isEmpty()) {
        throw new IllegalArgumentException(
            "The option " + name + " is unknown or lacks its value.");
      }
      values.put(name, words.remove());
    }
    String onlyText = values.get("--only");
    List<String> only = onlyText == null ? List.of() : List.of(onlyText.split(",", -1));
    int defaultRounds =
        switch (mode) {
          case HANDOVERS -> DEFAULT_HANDOVER_ROUNDS;
          case ACTIVE, ACTIVE_CI -> DEFAULT_ACTIVE_ROUNDS;
          default -> only.isEmpty() ? DEFAULT_MISHAP_ROUNDS : only.size();
        };
    String distribution = values.get("--distribution");
    if (values.containsKey("--farms") && mode != TestMode.MISTAKES) {
      throw new IllegalArgumentException("The option --farms needs the mode mistakes.");
    }
    return new DrillOptions(
        mode,
        parsePositiveInt(values, "--seed", 1 + new Random().nextInt(1_000_000)),
        parsePositiveInt(values, "--rounds", defaultRounds),
        parsePositiveInt(values, "--minutes", DEFAULT_MINUTES),
        parsePositiveInt(values, "--rate", DEFAULT_RATE),
        parseEnum(SessionWriteCpuCost.class, values.getOrDefault("--write-cost", "pound")),
        parseEnum(PromotionGateMode.class, values.getOrDefault("--gate", "priority")),
        parseEnum(FarmSelection.class, values.getOrDefault("--farms", "all")),
        only,
        distribution == null ? null : Path.of(distribution));
  }

  private static int parsePositiveInt(Map<String, String> values, String name, int defaultValue) {
    String text = values.getOrDefault(name, Integer.toString(defaultValue));
    if (!text.matches("[1-9][0-9]{0,8}")) {
      throw new IllegalArgumentException(
          name + " needs a number from 1 to 999999999, not " + text + ".");
    }
    return Integer.parseInt(text);
  }

  private static <E extends Enum<E>> E parseEnum(Class<E> type, String word) {
    List<String> words =
        Stream.of(type.getEnumConstants())
            .map(each -> each.name().toLowerCase(Locale.ROOT).replace('_', '-'))
            .toList();
    if (!words.contains(word)) {
      throw new IllegalArgumentException("Expected one of " + words + ", not " + word + ".");
    }
    return type.getEnumConstants()[words.indexOf(word)];
  }

  /** Returns the farms to run. A release without the example haproxy.cfg has no HAProxy farm. */
  List<FarmKind> farms() {
    boolean haproxy =
        distribution == null || Files.exists(distribution.resolve(ExampleHaproxy.EXAMPLE));
    return Stream.of(FarmKind.values())
        .filter(kind -> farmSelection == FarmSelection.ALL || kind == FarmKind.HAPROXY)
        .filter(kind -> haproxy || kind != FarmKind.HAPROXY)
        .toList();
  }

  List<Mishap> mishaps() {
    return MishapCatalog.applicableTo(farms());
  }

  /**
   * Returns the faults to inject in each round. The result is deterministic for the same options
   * and seed.
   */
  List<Scenario> createScenarioForEachRound() {
    Random random = new Random(seed);
    return selectedTests.isEmpty()
        ? Scenario.generateRandomScenarios(mishaps(), random, rounds)
        : IntStream.range(0, rounds)
            .mapToObj(
                i -> Scenario.parse(selectedTests.get(i % selectedTests.size()), mishaps(), random))
            .toList();
  }

  /** Returns the number of each round. The seed and this number determine its mistake or faults. */
  List<Integer> roundNumbers() {
    return selectedTests.isEmpty()
        ? IntStream.rangeClosed(1, rounds).boxed().toList()
        : selectedTests.stream()
            .map(word -> parsePositiveInt(Map.of("--only", word), "--only", 1))
            .toList();
  }

  List<HandoverMethod> selectedHandoverMethods() {
    return selectedTests.isEmpty()
        ? List.of(HandoverMethod.values())
        : selectedTests.stream().map(word -> parseEnum(HandoverMethod.class, word)).toList();
  }
}
