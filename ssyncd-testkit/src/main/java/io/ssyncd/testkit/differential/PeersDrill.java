package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs rounds of the differential test against {@link UnpackedDistribution#currentBuild}. The
 * script {@code scripts/peers-drill} starts this class and documents its arguments and exit codes.
 */
public final class PeersDrill implements AutoCloseable {
  private static final int FAILED = 1;
  private static final int USAGE = 64;
  private static final int UNAVAILABLE = 69;
  private static final int SHOWN_FAULTS = 5;

  private final Path directory;
  private final boolean busyHost;
  private final PrintStream out;
  private final Recipe recipe;
  private volatile @Nullable Testbed testbed;
  private int roundCount;

  /**
   * Prepares a drill, and starts no process.
   *
   * @param directory receives all files; its path must be short enough for Unix sockets
   * @param active whether clients use all balancers, with {@code haproxy.mode = active-active}
   * @param busyHost whether the members omit TLS and use a longer election timeout
   */
  public PeersDrill(Path directory, boolean active, boolean busyHost, PrintStream out)
      throws IOException {
    this.directory = directory;
    this.busyHost = busyHost;
    this.out = out;
    this.recipe = Recipe.readFrom(UnpackedDistribution.currentBuild(), active);
  }

  public static void main(String[] args) throws IOException {
    long seed = ThreadLocalRandom.current().nextInt(1_000_000);
    boolean busyHost = false;
    boolean active = List.of(args).contains("--active");
    List<String> sites =
        (active ? Sites.ACTIVE_ACTIVE : Sites.ALL).stream().map(Site::name).toList();
    int rounds = sites.size();
    try {
      for (Iterator<String> words = List.of(args).iterator(); words.hasNext(); ) {
        String word = words.next();
        switch (word) {
          case "list" -> {
            sites.forEach(System.out::println);
            return;
          }
          case "--seed" -> seed = Long.parseLong(valueOf(word, words));
          case "--rounds" -> rounds = Integer.parseInt(valueOf(word, words));
          case "--site" -> sites = List.of(valueOf(word, words).split(",", -1));
          case "--active" -> {}
          case "--busy-host" -> busyHost = true;
          default -> throw new IllegalArgumentException("There is no option " + word + ".");
        }
      }
      sites.forEach(Sites::named);
      if (rounds < 1) {
        throw new IllegalArgumentException("The number of rounds must be at least 1.");
      }
    } catch (IllegalArgumentException e) {
      System.err.println("peers-drill: " + e.getMessage());
      System.exit(USAGE);
    }
    if (!NetworkNamespace.isRunningAsRoot() || !HaproxyProcess.isInstalled()) {
      System.err.println("peers-drill: NOT RUN: It needs root and " + HaproxyProcess.PROGRAM + ".");
      System.exit(UNAVAILABLE);
    }
    Path directory = Files.createTempDirectory("ssyncd-peers");
    List<String> failures;
    try (PeersDrill drill = new PeersDrill(directory, active, busyHost, System.out)) {
      Runtime.getRuntime().addShutdownHook(new Thread(drill::close, "remove-testbed"));
      failures = drill.run(seed, rounds, sites);
    }
    if (failures.isEmpty()) {
      ExternalCommand.run(List.of("rm", "-rf", directory.toString())).assertSuccess();
    }
    System.exit(failures.isEmpty() ? 0 : FAILED);
  }

  private static String valueOf(String option, Iterator<String> words) {
    if (!words.hasNext()) {
      throw new IllegalArgumentException("The option " + option + " lacks its value.");
    }
    return words.next();
  }

  /**
   * Runs rounds with consecutive seeds, which take the named sites in turn.
   *
   * @return the report of each failed round
   */
  public List<String> run(long firstSeed, int rounds, List<String> sites) throws IOException {
    out.printf(
        "peers-drill: seed %d, %s, distribution %s, logs in %s%n",
        firstSeed, HaproxyProcess.PROGRAM, UnpackedDistribution.currentBuild().home(), directory);
    List<String> failures = new ArrayList<>();
    for (long seed = firstSeed; seed < firstSeed + rounds; seed++) {
      Site site = Sites.named(sites.get(Math.floorMod(seed, sites.size())));
      String failure = runRound(Scenario.generate(site, recipe.active(), seed));
      if (!failure.isEmpty()) {
        out.println(failure);
        failures.add(failure);
      }
    }
    out.printf("peers-drill: %d of %d rounds passed.%n", rounds - failures.size(), rounds);
    return failures;
  }

  /** Returns the report of a failed round, or an empty string. */
  private String runRound(Scenario scenario) throws IOException {
    long startNanos = System.nanoTime();
    roundCount++;
    Testbed current = testbed;
    if (current == null) {
      current = new Testbed(directory.resolve("r" + roundCount), recipe, busyHost);
      testbed = current;
      current.machines.start();
    }
    Round round =
        scenario.active()
            ? new ActiveRound(current, scenario, roundCount)
            : new Round(current, scenario, roundCount);
    String problem;
    try {
      round.run();
      problem = describeFaults(scenario.site(), round.faults());
    } catch (IOException | RuntimeException | AssertionError e) {
      problem = "  The round could not be completed: " + e + "\n";
      e.printStackTrace(out);
    }
    out.printf(
        Locale.ROOT,
        "%s seed %d, %s: %d requests compared, plain peers failed %d, ssyncd %d, %.1f s%n",
        problem.isEmpty() ? "ok    " : "FAILED",
        scenario.seed(),
        scenario.site().name(),
        round.comparisons().size(),
        round.comparisons().stream().filter(each -> !each.plainMeetsExpectation()).count(),
        round.comparisons().stream()
            .filter(each -> !each.expected().isMetBy(each.ssyncd()))
            .count(),
        (System.nanoTime() - startNanos) / 1e9);
    String history = String.join("\n", round.history()) + "\n";
    Files.writeString(current.directory().resolve("history-" + scenario.seed() + ".txt"), history);
    if (problem.isEmpty()) {
      return "";
    }
    Path state = current.directory().resolve("failed-" + scenario.seed());
    try {
      current.saveState(state);
    } catch (IOException e) {
      problem += "  The tables could not be saved: " + e + "\n";
    }
    if (round.faults().isEmpty()) {
      // The cluster may be stuck, so the next round gets new daemons.
      close();
    }
    return "%s%s  Configurations, tables and logs: %s\n  Replay: %s"
        .formatted(problem, history, state, replayCommand(scenario));
  }

  private static String describeFaults(Site site, List<Comparison> faults) {
    if (faults.isEmpty()) {
      return "";
    }
    Map<Comparison.Fault, Long> totals =
        faults.stream()
            .collect(
                Collectors.groupingBy(
                    each -> each.fault().orElseThrow(), TreeMap::new, Collectors.counting()));
    StringBuilder text = new StringBuilder("  ssyncd was worse than plain peers: " + totals + "\n");
    for (Comparison each : faults.subList(0, Math.min(SHOWN_FAULTS, faults.size()))) {
      text.append(
          "  %s client c%d at %s. Plain peers: %s. ssyncd: %s.\n"
              .formatted(
                  each.fault().orElseThrow(),
                  each.client(),
                  Request.address(site, each.client()),
                  each.plain(),
                  each.ssyncd()));
    }
    return text.toString();
  }

  private String replayCommand(Scenario scenario) {
    return "SSYNCD_HAPROXY=%s scripts/peers-drill --site %s --seed %d --rounds 1%s%s --distribution %s"
        .formatted(
            HaproxyProcess.PROGRAM,
            scenario.site().name(),
            scenario.seed(),
            scenario.active() ? " --active" : "",
            busyHost ? " --busy-host" : "",
            UnpackedDistribution.currentBuild().home());
  }

  @Override
  public synchronized void close() {
    Testbed current = testbed;
    testbed = null;
    if (current != null) {
      current.close();
    }
  }
}
