package io.ssyncd.bench;

import io.ssyncd.bench.FailoverTestClients.ReassignedClient;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Collects and prints which clients changed backends at each step of {@link PoundDrill}, the
 * failover test with real Pound processes.
 */
final class PoundDrillReport {
  private static final int EXAMPLES = 3;

  private final List<FarmConfigChangeTestCase> changes;
  private final FailoverTestClients clients;
  private final List<StepResult> steps = new ArrayList<>();

  /**
   * The result of one step of the drill, such as a Pound restart or a failover.
   *
   * @param testedFarms the farms whose clients sent requests after the step
   * @param reassignedClients the clients that reached a different backend than before the step
   */
  private record StepResult(
      String name,
      List<FarmConfigChangeTestCase> testedFarms,
      List<ReassignedClient> reassignedClients) {
    List<ReassignedClient> reassignedClientsInTestCase(FarmConfigChangeTestCase testCase) {
      return reassignedClients.stream()
          .filter(one -> one.client().change().equals(testCase))
          .toList();
    }

    String formatReassignedClientCount(FarmConfigChangeTestCase testCase) {
      return testedFarms.contains(testCase)
          ? Integer.toString(reassignedClientsInTestCase(testCase).size())
          : "-";
    }
  }

  PoundDrillReport(List<FarmConfigChangeTestCase> changes, FailoverTestClients clients) {
    this.changes = changes;
    this.clients = clients;
  }

  void addStep(
      String stepName,
      List<FarmConfigChangeTestCase> testCases,
      List<ReassignedClient> reassignedClients) {
    steps.add(new StepResult(stepName, testCases, reassignedClients));
  }

  /** Returns true if no client wrongly changed backends. */
  boolean printReportAndCheckPassed(PrintStream out) {
    out.println(
        """

        Clients that reached another backend than before, though theirs is still there: after the
        leader's Pound was restarted with the changed file, after the leader's death, and after its
        return. FREE may move: their backend was taken out, or serves outside of listeners.
        """);
    out.printf("%-22s %8s %8s", "CASE", "CLIENTS", "FREE");
    steps.forEach(step -> out.printf(" %8s", step.name().toUpperCase(Locale.ROOT)));
    out.println();
    for (FarmConfigChangeTestCase change : changes) {
      out.printf(
          "%-22s %8d %8d",
          change.name(),
          clients.clientCount(change),
          clients.countClientsWhoseBackendIsGone(change));
      steps.forEach(step -> out.printf(" %8s", step.formatReassignedClientCount(change)));
      out.println();
    }
    steps.forEach(
        step -> changes.forEach(change -> printExamplesOfReassignedClients(step, change, out)));
    return steps.stream().allMatch(step -> step.reassignedClients().isEmpty());
  }

  private static void printExamplesOfReassignedClients(
      StepResult step, FarmConfigChangeTestCase testCase, PrintStream out) {
    step.reassignedClientsInTestCase(testCase).stream()
        .limit(EXAMPLES)
        .forEach(
            one ->
                out.printf(
                    "%s, %s: %s of %s had %s, reached %s%n",
                    testCase.name(),
                    step.name(),
                    one.client().key(),
                    one.client().service().path(),
                    one.previousBackend(),
                    one.newBackend()));
  }
}
