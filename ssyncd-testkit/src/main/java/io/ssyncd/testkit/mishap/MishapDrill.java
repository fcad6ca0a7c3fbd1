package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.PoundProcess;
import io.ssyncd.testkit.RealPound;
import io.ssyncd.testkit.UnpackedDistribution;
import io.ssyncd.testkit.mishap.active.ActiveDrill;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * The main class of the fault injection test. The script {@code scripts/mishap-drill} starts this
 * class and documents its arguments and exit codes.
 */
public final class MishapDrill {
  private static final int FAILED = 1;
  private static final int USAGE = 64;
  private static final int UNAVAILABLE = 69;
  private static final List<String> PROGRAMS =
      List.of("ip", "nft", "iptables-legacy", "keepalived", "curl");

  /**
   * The sequence of test rounds for one mode of the fault injection test: faults, mistakes,
   * handovers or the false alarm check.
   */
  private interface TestRoundPlan {
    void runRounds(MishapRoundRunner rounds) throws IOException, InterruptedException;
  }

  private MishapDrill() {}

  public static void main(String[] args) throws InterruptedException {
    int exit;
    try {
      exit = run(DrillOptions.parse(args));
    } catch (IllegalArgumentException e) {
      System.err.println("mishap-drill: " + e.getMessage());
      exit = USAGE;
    } catch (IOException | RuntimeException | AssertionError e) {
      e.printStackTrace();
      exit = FAILED;
    }
    System.exit(exit);
  }

  private static int run(DrillOptions options) throws IOException, InterruptedException {
    if (options.mode() == DrillOptions.TestMode.LIST) {
      options.mishaps().forEach(mishap -> System.out.println(mishap.name()));
      return 0;
    }
    if (options.mode() == DrillOptions.TestMode.ACTIVE
        || options.mode() == DrillOptions.TestMode.ACTIVE_CI) {
      return runActiveActive(options);
    }
    TestRoundPlan plan =
        switch (options.mode()) {
          case HANDOVERS -> planHandoverRounds(options);
          case MISTAKES -> planMistakeRounds(options);
          case QUIET, NOISY -> planFalseAlarmTestRound(options);
          default -> planFaultInjectionRounds(options);
        };
    boolean realPound = !System.getenv().getOrDefault(PoundProcess.REAL_POUND, "").isBlank();
    Optional<String> obstacle = findMissingPrerequisite(PROGRAMS, realPound, options.farms());
    if (obstacle.isPresent()) {
      System.err.println("mishap-drill: NOT RUN: " + obstacle.get());
      return UNAVAILABLE;
    }
    MishapTestbed.TestbedSettings setup =
        new MishapTestbed.TestbedSettings(
            distributionOf(options),
            options.farms(),
            options.promotionGateMode(),
            realPound,
            options.writeCost(),
            Files.createTempDirectory("ssyncd-drill"));
    System.out.printf(
        "mishap-drill: seed %d, gate %s, farms %s, %s Pound, distribution %s, logs in %s%n",
        options.seed(),
        setup.promotionGateMode(),
        setup.farms(),
        realPound ? "real" : "simulated",
        setup.distribution().home(),
        setup.directory());
    createCertificates(setup.distribution(), setup.certificateDirectory());
    boolean passed;
    try (MishapRoundRunner rounds = new MishapRoundRunner(setup)) {
      Runtime.getRuntime().addShutdownHook(new Thread(rounds::close, "remove-testbed"));
      try {
        plan.runRounds(rounds);
      } finally {
        passed = rounds.printSummaryAndCheckAllPassed();
      }
    }
    return finish(passed, setup.directory());
  }

  private static int runActiveActive(DrillOptions options)
      throws IOException, InterruptedException {
    List<Integer> rounds = options.roundNumbers();
    Optional<String> obstacle =
        findMissingPrerequisite(List.of("ip", "iptables-legacy"), false, List.of(FarmKind.HAPROXY));
    if (obstacle.isPresent()) {
      System.err.println("mishap-drill: NOT RUN: " + obstacle.get());
      return UNAVAILABLE;
    }
    UnpackedDistribution distribution = distributionOf(options);
    if (!Files.exists(distribution.home().resolve("deploy/examples/haproxy-active.conf"))) {
      throw new IllegalArgumentException(distribution.home() + " has no active-active mode.");
    }
    Path directory = Files.createTempDirectory("ssyncd-drill");
    System.out.printf(
        "mishap-drill: seed %d, HAProxy %s, distribution %s, logs in %s%n",
        options.seed(), HaproxyProcess.PROGRAM, distribution.home(), directory);
    createCertificates(distribution, directory.resolve("tls"));
    boolean timed = options.mode() == DrillOptions.TestMode.ACTIVE;
    return finish(
        ActiveDrill.run(distribution, directory, options.seed(), rounds, timed), directory);
  }

  private static UnpackedDistribution distributionOf(DrillOptions options) {
    Path home = options.distribution();
    return home == null
        ? UnpackedDistribution.currentBuild()
        : UnpackedDistribution.fromDirectory(home);
  }

  /** Returns the exit code. The logs are kept only after a failure. */
  private static int finish(boolean passed, Path logs) {
    if (passed) {
      ExternalCommand.run(List.of("rm", "-rf", logs.toString())).assertSuccess();
    }
    return passed ? 0 : FAILED;
  }

  private static Optional<String> findMissingPrerequisite(
      List<String> programs, boolean realPound, List<FarmKind> farms) {
    if (!NetworkNamespace.isRunningAsRoot()) {
      return Optional.of("Network namespaces need root.");
    }
    if (farms.contains(FarmKind.HAPROXY) && !HaproxyProcess.isInstalled()) {
      return Optional.of("The program " + HaproxyProcess.PROGRAM + " is not installed.");
    }
    return programs.stream()
        .filter(program -> ExternalCommand.findExecutable(program).isEmpty())
        .map(program -> "The program " + program + " is not installed.")
        .findFirst()
        .or(() -> realPound ? RealPound.unavailableReason() : Optional.empty());
  }

  private static void createCertificates(UnpackedDistribution distribution, Path directory) {
    List<String> command = new ArrayList<>(List.of(distribution.ssyncdPath().toString()));
    command.addAll(List.of("tls", "init", "--cluster", "ssyncd", "--dir", directory.toString()));
    for (int number = 1; number <= MishapTestbed.BALANCERS; number++) {
      command.addAll(List.of("--member", "lb" + number));
    }
    ExternalCommand.run(command).assertSuccess();
  }

  private static TestRoundPlan planFaultInjectionRounds(DrillOptions options) {
    List<Scenario> scenarios = options.createScenarioForEachRound();
    boolean ciMode = options.mode() == DrillOptions.TestMode.CI;
    MishapCheck check = new MishapCheck(ciMode);
    return rounds -> {
      for (Scenario scenario : scenarios) {
        rounds.runRoundAndPrintResult(
            scenario.toString(),
            "%s--seed %d --only %s".formatted(ciMode ? "ci " : "", options.seed(), scenario),
            (testbed, round) -> check.injectFaultsAndCheckOutcome(scenario, testbed, round));
      }
      System.out.println(check.summary(options.farms().size()));
    };
  }

  private static TestRoundPlan planMistakeRounds(DrillOptions options) {
    List<Integer> numbers = options.roundNumbers();
    MistakeCheck check = new MistakeCheck(options.farms());
    return rounds -> {
      for (int number : numbers) {
        // Random's first results are similar for similar seeds, so the seed is mixed first.
        Random random =
            new Random(new SplittableRandom((options.seed() << 32) + number).nextLong());
        rounds.runRoundAndPrintResult(
            "mistake " + number,
            "mistakes --seed %d --only %d --farms %s"
                .formatted(
                    options.seed(),
                    number,
                    options.farmSelection().name().toLowerCase(Locale.ROOT)),
            (testbed, round) -> check.makeMistakeAndCheckOutcome(random, testbed, round));
      }
      System.out.println(check.summary());
    };
  }

  private static TestRoundPlan planHandoverRounds(DrillOptions options) {
    List<HandoverMethod> handovers = options.selectedHandoverMethods();
    Random random = new Random(options.seed());
    return rounds -> {
      List<String> summaries = new ArrayList<>();
      for (HandoverMethod handover : handovers) {
        HandoverUnderTrafficCheck check = new HandoverUnderTrafficCheck(handover);
        for (int i = 0; i < options.rounds(); i++) {
          rounds.runRoundAndPrintResult(
              handover.toString(),
              "handovers --seed %d --only %s".formatted(options.seed(), handover),
              (testbed, round) -> check.performHandoverAndCheckOutcome(random, testbed, round));
        }
        summaries.add(check.summary(options.farms().size()));
      }
      summaries.forEach(System.out::println);
    };
  }

  private static TestRoundPlan planFalseAlarmTestRound(DrillOptions options) {
    boolean noisy = options.mode() == DrillOptions.TestMode.NOISY;
    String mode = noisy ? "noisy" : "quiet";
    return rounds ->
        rounds.runRoundAndPrintResult(
            mode,
            "%s --minutes %d --rate %d --write-cost %s"
                .formatted(
                    mode,
                    options.minutes(),
                    options.sessionsPerSecond(),
                    options.writeCost().name().toLowerCase(Locale.ROOT)),
            (testbed, round) ->
                FalseAlarmLoadCheck.countFalseAlarmsUnderLoad(
                    Duration.ofMinutes(options.minutes()),
                    options.sessionsPerSecond(),
                    noisy,
                    testbed,
                    round));
  }
}
