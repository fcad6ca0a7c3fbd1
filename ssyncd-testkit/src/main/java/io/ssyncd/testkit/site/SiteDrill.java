package io.ssyncd.testkit.site;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.stream.LongStream;

/**
 * The program behind {@code scripts/peers-drill --keepalived}, which documents its arguments and
 * exit codes.
 */
public final class SiteDrill {
  private static final int FAILED = 1;
  private static final int USAGE = 64;
  private static final int UNAVAILABLE = 69;
  private static final long DRILL_INTERVAL_MS = 25;
  private static final long COMPARISON_INTERVAL_MS = 10;

  private final UnpackedDistribution distribution = UnpackedDistribution.currentBuild();
  private final Path directory;
  private volatile List<Site> sites = List.of();
  private volatile boolean shuttingDown;

  private SiteDrill(Path directory) {
    this.directory = directory;
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    long seed = ThreadLocalRandom.current().nextInt(1_000_000);
    int rounds = List.of(args).contains("--against") ? 5 : 20;
    boolean list = false;
    UnpackedDistribution baseline = null;
    try {
      for (Iterator<String> words = List.of(args).iterator(); words.hasNext(); ) {
        String word = words.next();
        switch (word) {
          case "list" -> list = true;
          case "--seed" -> seed = Long.parseLong(valueOf(word, words));
          case "--rounds" -> rounds = Integer.parseInt(valueOf(word, words));
          case "--against" ->
              baseline = UnpackedDistribution.fromDirectory(Path.of(valueOf(word, words)));
          default ->
              throw new IllegalArgumentException(
                  "There is no option " + word + " with --keepalived.");
        }
      }
      if (rounds < 1) {
        throw new IllegalArgumentException("The number of rounds must be at least 1.");
      }
    } catch (IllegalArgumentException | IllegalStateException e) {
      System.err.println("peers-drill: " + e.getMessage());
      System.exit(USAGE);
    }
    if (list) {
      LongStream.range(seed, seed + rounds)
          .forEach(each -> System.out.println("seed " + each + ": " + Scenario.generate(each)));
      return;
    }
    if (!NetworkNamespace.isRunningAsRoot()
        || !HaproxyProcess.isInstalled()
        || !KeepalivedProcess.isInstalled()) {
      System.err.println(
          "peers-drill: NOT RUN: It needs root, keepalived and " + HaproxyProcess.PROGRAM + ".");
      System.exit(UNAVAILABLE);
    }
    SiteDrill drill = new SiteDrill(Files.createTempDirectory("ssyncd-sites"));
    Runtime.getRuntime().addShutdownHook(new Thread(drill::shutDown, "remove-sites"));
    System.out.printf(
        "peers-drill: seed %d, distribution %s, logs in %s%n",
        seed, drill.distribution.home(), drill.directory);
    boolean passed;
    try {
      passed = baseline == null ? drill.runRounds(seed, rounds) : drill.compare(baseline, rounds);
    } finally {
      drill.removeSites();
    }
    if (passed) {
      ExternalCommand.run(List.of("rm", "-rf", drill.directory.toString())).assertSuccess();
    }
    System.exit(passed ? 0 : FAILED);
  }

  private static String valueOf(String option, Iterator<String> words) {
    if (!words.hasNext()) {
      throw new IllegalArgumentException("The option " + option + " lacks its value.");
    }
    return words.next();
  }

  private boolean compare(UnpackedDistribution baseline, int rounds)
      throws IOException, InterruptedException {
    try (PrintStream file = openTimeline(directory)) {
      Consumer<String> timeline = withTimestamps(file);
      startSites(
          new Site(
              directory.resolve("baseline"), baseline, false, COMPARISON_INTERVAL_MS, timeline),
          new Site(
              directory.resolve("tested"), distribution, false, COMPARISON_INTERVAL_MS, timeline));
      return FailoverComparison.run(sites.get(0), sites.get(1), rounds, timeline);
    }
  }

  /** Keeps the sites until a round fails, because that round may have left them broken. */
  private boolean runRounds(long firstSeed, int rounds) throws IOException, InterruptedException {
    int failures = 0;
    long seed = firstSeed;
    while (seed < firstSeed + rounds) {
      Path logs = Files.createDirectory(directory.resolve("from-" + seed));
      try (PrintStream file = openTimeline(logs)) {
        Consumer<String> timeline = withTimestamps(file);
        startSites(
            new Site(logs.resolve("plain"), distribution, true, DRILL_INTERVAL_MS, timeline),
            new Site(logs.resolve("ssyncd"), distribution, false, DRILL_INTERVAL_MS, timeline));
        while (seed < firstSeed + rounds) {
          if (!runRound(seed++, logs, timeline)) {
            failures++;
            break;
          }
        }
      }
      removeSites();
    }
    System.out.printf("peers-drill: %d of %d rounds passed.%n", rounds - failures, rounds);
    return failures == 0;
  }

  private boolean runRound(long seed, Path logs, Consumer<String> timeline)
      throws InterruptedException {
    long startMs = Traffic.nowMs();
    Round round = new Round(seed, sites.get(0), sites.get(1), timeline);
    List<String> problems = new ArrayList<>();
    try {
      round.run();
    } catch (IOException | RuntimeException | AssertionError e) {
      problems.add(
          "The round could not be completed: "
              + (e instanceof CompletionException ? e.getCause() : e));
    }
    if (shuttingDown) {
      throw new InterruptedException("The drill was interrupted.");
    }
    problems.addAll(round.verdict.violations());
    System.out.printf(
        "%s seed %d: %s, %d s; %s%n",
        problems.isEmpty() ? "ok    " : "FAILED",
        seed,
        round.verdict.figures(),
        (Traffic.nowMs() - startMs) / 1000,
        round.scenario);
    if (problems.isEmpty()) {
      return true;
    }
    problems.forEach(problem -> System.out.println("  " + problem));
    System.out.printf(
        "  Timeline and logs: %s%n  Replay: scripts/peers-drill --keepalived --seed %d --rounds 1"
            + " --distribution %s%n",
        logs, seed, distribution.home());
    Tasks.forAll(sites, Site::saveState);
    return false;
  }

  private static PrintStream openTimeline(Path logs) throws IOException {
    return new PrintStream(logs.resolve("timeline.txt").toFile(), StandardCharsets.UTF_8);
  }

  private static Consumer<String> withTimestamps(PrintStream file) {
    return text -> file.printf(Locale.ROOT, "%1$tT.%1$tL %2$s%n", System.currentTimeMillis(), text);
  }

  private synchronized void startSites(Site first, Site second) {
    if (shuttingDown) {
      throw new IllegalStateException("The drill was interrupted.");
    }
    Path certificates = directory.resolve("ssyncd-tls");
    if (!Files.exists(certificates)) {
      ExternalCommand.run(
              directory,
              List.of(
                  distribution.ssyncdPath().toString(),
                  "tls",
                  "init",
                  "--cluster",
                  "ssyncd",
                  "--member",
                  "lb1",
                  "--member",
                  "lb2",
                  "--member",
                  "lb3"))
          .assertSuccess();
    }
    sites = List.of(first, second);
    Tasks.forAll(sites, site -> site.start(certificates));
  }

  private synchronized void shutDown() {
    shuttingDown = true;
    removeSites();
  }

  private void removeSites() {
    Tasks.forAll(sites, Site::close);
  }
}
