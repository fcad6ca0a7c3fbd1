package io.ssyncd.testkit.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TestSummaryTest {
  @TempDir Path checkout;

  @BeforeEach
  void listExpectedSkips() throws IOException {
    Files.writeString(
        Files.createDirectory(checkout.resolve("build")).resolve("expected-skips.txt"),
        "# A reason.\n\nA#isSkipped | no Pound\npound-drill | no Pound\n");
  }

  @Test
  void skipIsExpectedOnlyForTheListedTestAndMessage() throws IOException {
    assertThat(skip("isSkipped", "<skipped message='no Pound'/>").exitCode()).isZero();
    assertThat(skip("isSkipped", "<skipped>Aborted: no Pound</skipped>").exitCode()).isZero();
    assertThat(skip("other", "<skipped message='no Pound'/>").exitCode())
        .isEqualTo(TestSummary.EXIT_UNEXPECTED_SKIPS);

    TestSummary otherReason = skip("isSkipped", "<skipped message='not root'/>");
    assertThat(otherReason.exitCode()).isEqualTo(TestSummary.EXIT_UNEXPECTED_SKIPS);
    assertThat(otherReason.formatStep()).contains("A#isSkipped: not root");
  }

  @Test
  void classWhoseAssumptionFailedBeforeAllTestsCountsAsSkipped() throws IOException {
    report("raft", "A", 0, "");

    assertThat(TestSummary.ofReports(checkout, "step").exitCode())
        .isEqualTo(TestSummary.EXIT_UNEXPECTED_SKIPS);
  }

  @Test
  void namesClassesThatTheDeadlineLeftOutAndDoesNotCountThem() throws IOException {
    TestSummary summary = skip("late", "<skipped message='" + TestSummary.LEFT_OUT + "'/>");

    assertThat(summary.exitCode()).isZero();
    assertThat(summary.formatStep()).isEqualTo("\nLeft out for lack of time: A\n");
    assertThat(summary.formatSummary()).endsWith("Tests: 0, failed: 0, flaky: 0, skipped: 0\n");
  }

  @Test
  void stepWithoutTestsFailsAlthoughAnotherStepHasReports() throws IOException {
    report("raft", "A", 1, "<testcase name='t'/>");

    assertThat(TestSummary.ofReports(checkout, "step").exitCode()).isZero();
    assertThat(TestSummary.ofReports(checkout, "other").exitCode())
        .isEqualTo(TestSummary.EXIT_FAILED);
  }

  @Test
  void findsEveryFormOfSkipInTheOutputOfADrill() throws IOException {
    Path log = checkout.resolve("drill.log");
    for (String line :
        List.of("NOT RUN: no Pound", "x: NOT TESTED: no Pound", "ok 2 - x # SKIP no Pound")) {
      Files.writeString(log, "ok 1 - first\n" + line + "\n");

      assertThat(TestSummary.ofDrill(checkout, "scripts/pound-drill", log).exitCode()).isZero();
      assertThat(TestSummary.ofDrill(checkout, "scripts/boot-drill", log).exitCode())
          .isEqualTo(TestSummary.EXIT_UNEXPECTED_SKIPS);
    }
  }

  @Test
  void listsTheTwentySlowestClassesOfAllModules() throws IOException {
    for (int i = 1; i <= 25; i++) {
      report(i % 2 == 0 ? "even" : "odd", "Class" + i, i, "<testcase name='t' time='0.1'/>");
    }

    String summary = TestSummary.ofReports(checkout, "").formatSummary();

    List<String> slowest = summary.lines().filter(line -> line.contains(" s  ")).toList();
    assertThat(slowest).hasSize(20);
    assertThat(slowest.get(0)).matches(" +25.0 s +odd +Class25");
    assertThat(slowest.get(19)).matches(" +6.0 s +even +Class6");
    assertThat(summary).endsWith("Tests: 25, failed: 0, flaky: 0, skipped: 0\n");
    assertThat(summary).doesNotContain("Flaky tests", "Failed tests");
  }

  @Test
  void separatesFlakyTestsFromFailedTests() throws IOException {
    report(
        "raft",
        "A",
        1,
        """
        <testcase classname='A' name='passes' time='30'/>
        <testcase classname='A' name='isSkipped' time='0'><skipped message='no Pound'/></testcase>
        <testcase classname='A' name='failsOnce' time='1'>
          <flakyFailure message='&#10;expected 2&#10;but was 1' type='AssertionError'/>
        </testcase>
        <testcase classname='A' name='throwsOnce' time='1'><flakyError type='Timeout'/></testcase>
        <testcase classname='A' name='failsTwice' time='1'>
          <failure message='first'/><rerunFailure message='second'/>
        </testcase>
        """);

    assertThat(TestSummary.ofReports(checkout, "").formatSummary())
        .isEqualTo(
            """

            Slowest test classes:
                 33.0 s  raft            A

            Failed tests:
              A#failsTwice: first

            Flaky tests, which passed only on their retry. Find the cause of each:
              A#failsOnce: expected 2
              A#throwsOnce: Timeout

            Tests: 5, failed: 1, flaky: 2, skipped: 1
            """);
  }

  @Test
  void truncatedReportDoesNotPreventSummary() throws IOException {
    report("raft", "Complete", 2, "<testcase name='t' time='2'/>");
    Path truncated = report("raft", "Truncated", 1, "");
    Files.writeString(truncated, "<testsuite name='Trunc");

    assertThat(TestSummary.ofReports(checkout, "").formatSummary())
        .contains("Unreadable reports", truncated.toString(), "Complete", "Tests: 1,");
  }

  @Test
  void reportsThatNoTestsRanAfterAFailedBuild() throws IOException {
    Files.createDirectories(checkout.resolve("raft/target"));

    assertThat(TestSummary.ofReports(checkout, "").formatSummary())
        .isEqualTo("\nNo Java tests ran.\n");
  }

  private TestSummary skip(String method, String element) throws IOException {
    report(
        "raft", "A", 1, "<testcase classname='A' name='" + method + "'>" + element + "</testcase>");
    return TestSummary.ofReports(checkout, "step");
  }

  private Path report(String module, String name, int seconds, String cases) throws IOException {
    Path reports =
        Files.createDirectories(checkout.resolve(module + "/target/surefire-reports/step"));
    return Files.writeString(
        reports.resolve("TEST-" + name + ".xml"),
        "<testsuite name='" + name + "' time='" + seconds + "'>" + cases + "</testsuite>");
  }
}
