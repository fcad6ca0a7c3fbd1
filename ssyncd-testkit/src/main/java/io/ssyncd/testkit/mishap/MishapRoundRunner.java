package io.ssyncd.testkit.mishap;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs the rounds of the fault injection test on one cluster, and builds a new cluster when a round
 * leaves the current one unusable.
 */
final class MishapRoundRunner implements AutoCloseable {
  /**
   * The steps of one test round. A round starts with a healthy cluster and should leave the cluster
   * healthy.
   */
  interface RoundAction {
    void run(MishapTestbed testbed, FaultInjectionRoundReport round)
        throws IOException, InterruptedException;
  }

  private static final int START_ATTEMPTS = 2;

  private final MishapTestbed.TestbedSettings setup;
  private final List<String> failures = new ArrayList<>();
  private volatile @Nullable MishapTestbed current;
  private int testbeds;
  private int unhealthyClusters;
  private int count;

  MishapRoundRunner(MishapTestbed.TestbedSettings setup) {
    this.setup = setup;
  }

  /**
   * Runs one test round and prints its outcome.
   *
   * @param replayArguments the command-line arguments that repeat this round
   * @throws IOException if two new clusters in a row do not become healthy
   */
  void runRoundAndPrintResult(String title, String replayArguments, RoundAction body)
      throws IOException, InterruptedException {
    MishapTestbed testbed = ensureHealthyTestbed();
    FaultInjectionRoundReport round =
        new FaultInjectionRoundReport("round " + ++count + " " + title);
    try {
      body.run(testbed, round);
      if (!round.needsClusterRebuild()) {
        testbed.discardTemporaryClientsAndXtRecentEntries();
      }
    } catch (IOException | RuntimeException | AssertionError e) {
      round.recordStatuses("after the error", testbed.fetchAllStatuses());
      round.failAndRequestNewCluster("The round could not be completed: " + e);
    }
    round.printResult(
        testbed,
        "Replay: scripts/mishap-drill " + replayArguments + " --gate " + setup.promotionGateMode());
    if (round.failed()) {
      failures.add(round.summary());
    }
    if (round.needsClusterRebuild()) {
      close();
    }
  }

  /**
   * Returns the current test cluster if it is healthy, and otherwise builds a new one. Finding an
   * unhealthy cluster counts as a test failure, but the remaining rounds still run.
   */
  private MishapTestbed ensureHealthyTestbed() throws IOException, InterruptedException {
    MishapTestbed testbed = current;
    if (testbed != null && !testbed.awaitAllMembersHealthy()) {
      System.out.println(
          "FAILED between rounds:\n" + MishapTestbed.formatStatuses(testbed.fetchAllStatuses()));
      unhealthyClusters++;
      close();
      testbed = null;
    }
    for (int attempt = 1; testbed == null; attempt++) {
      testbed = MishapTestbed.create(setup, setup.directory().resolve("cluster" + ++testbeds));
      current = testbed;
      try {
        testbed.start();
        testbed.discardTemporaryClientsAndXtRecentEntries();
      } catch (IOException e) {
        if (attempt == START_ATTEMPTS) {
          throw e;
        }
        System.out.println("FAILED start: " + e.getMessage());
        unhealthyClusters++;
        close();
        testbed = null;
      }
    }
    return testbed;
  }

  boolean printSummaryAndCheckAllPassed() {
    failures.forEach(failure -> System.out.println("FAILED " + failure));
    System.out.printf("%d of %d rounds passed.%n", count - failures.size(), count);
    if (unhealthyClusters > 0) {
      System.out.println(
          "FAILED: " + unhealthyClusters + " cluster(s) were not healthy before a round.");
    }
    return failures.isEmpty() && unhealthyClusters == 0;
  }

  /**
   * Stops the current testbed's processes and removes its namespaces and mounts. A shutdown hook
   * may call this method.
   */
  @Override
  public void close() {
    MishapTestbed testbed = current;
    if (testbed != null) {
      testbed.close();
      current = null;
    }
  }
}
