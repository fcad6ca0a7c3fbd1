package io.ssyncd.testkit.report;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.Stream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;

/**
 * Summarises Surefire's XML reports: the slowest classes, the totals, and the tests that failed or
 * passed only on their retry.
 *
 * <p>{@code ./run-tests} starts this class as a source file, because a failed build may not have
 * compiled it. It must therefore depend on the JDK alone.
 */
public final class TestSummary {
  private static final int SLOWEST_CLASSES = 20;

  private record TestClassDuration(String module, String className, double seconds) {}

  private final List<TestClassDuration> classes = new ArrayList<>();
  private final List<String> failed = new ArrayList<>();
  private final List<String> flaky = new ArrayList<>();
  private final List<String> unreadable = new ArrayList<>();
  private int tests;
  private int skipped;

  private TestSummary() {}

  /** Prints the summary of the checkout in the current directory. */
  public static void main(String[] args) throws IOException {
    System.out.print(summarizeReports(Path.of(".")));
  }

  /** Returns the summary of the reports of all modules directly below {@code repositoryRoot}. */
  static String summarizeReports(Path repositoryRoot) throws IOException {
    TestSummary summary = new TestSummary();
    for (Path module : listSortedEntries(repositoryRoot)) {
      for (Path report : listSortedEntries(module.resolve("target/surefire-reports"))) {
        if (report.getFileName().toString().matches("TEST-.*\\.xml")) {
          summary.readReport(module.getFileName().toString(), report);
        }
      }
    }
    return summary.formatSummary();
  }

  private static List<Path> listSortedEntries(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.sorted().toList();
    }
  }

  private void readReport(String module, Path report) throws IOException {
    XMLInputFactory factory = XMLInputFactory.newDefaultFactory();
    factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
    try (InputStream in = Files.newInputStream(report)) {
      readSuite(module, factory.createXMLStreamReader(in));
    } catch (XMLStreamException e) {
      // An interrupted run can leave a truncated report. The other reports are still useful.
      unreadable.add(report + ": " + firstLine(e.toString()));
    }
  }

  private void readSuite(String module, XMLStreamReader xml) throws XMLStreamException {
    String suite = "";
    String test = "";
    double suiteSeconds = 0;
    double testSeconds = 0;
    boolean retried = false;
    while (xml.hasNext()) {
      if (xml.next() != XMLStreamReader.START_ELEMENT) {
        continue;
      }
      switch (xml.getLocalName()) {
        case "testsuite" -> {
          suite = attributeOrEmpty(xml, "name");
          suiteSeconds = parseTimeSeconds(xml);
        }
        case "testcase" -> {
          tests++;
          testSeconds += parseTimeSeconds(xml);
          test = attributeOrEmpty(xml, "classname") + "#" + attributeOrEmpty(xml, "name");
        }
        case "skipped" -> skipped++;
        case "failure", "error" -> failed.add(test + ": " + describeFailureCause(xml));
        case "flakyFailure", "flakyError" -> {
          flaky.add(test + ": " + describeFailureCause(xml));
          retried = true;
        }
        case "rerunFailure", "rerunError" -> retried = true;
        default -> {}
      }
    }
    // After a retry, Surefire's suite time covers only the tests that ran again, so use the sum of
    // the test times if that is larger.
    double seconds = retried ? Math.max(suiteSeconds, testSeconds) : suiteSeconds;
    classes.add(new TestClassDuration(module, suite, seconds));
  }

  private static String attributeOrEmpty(XMLStreamReader xml, String name) {
    return Objects.requireNonNullElse(xml.getAttributeValue(null, name), "");
  }

  private static double parseTimeSeconds(XMLStreamReader xml) {
    String time = attributeOrEmpty(xml, "time");
    return time.isEmpty() ? 0 : Double.parseDouble(time);
  }

  private static String describeFailureCause(XMLStreamReader xml) {
    String message = attributeOrEmpty(xml, "message");
    return firstLine(message.isBlank() ? attributeOrEmpty(xml, "type") : message);
  }

  private static String firstLine(String text) {
    return text.strip().lines().findFirst().orElse("");
  }

  private String formatSummary() {
    if (classes.isEmpty() && unreadable.isEmpty()) {
      return "\nNo tests ran.\n";
    }
    StringBuilder out = new StringBuilder();
    appendSection(
        out,
        "Slowest test classes",
        classes.stream()
            .sorted(Comparator.comparingDouble(TestClassDuration::seconds).reversed())
            .limit(SLOWEST_CLASSES)
            .map(
                c ->
                    String.format(
                        Locale.ROOT, "%7.1f s  %-14s  %s", c.seconds, c.module, c.className))
            .toList());
    appendSection(out, "Unreadable reports, so the totals are incomplete", unreadable);
    appendSection(out, "Failed tests", failed);
    appendSection(
        out, "Flaky tests, which passed only on their retry. Find the cause of each", flaky);
    out.append(
        String.format(
            Locale.ROOT,
            "\nTests: %d, failed: %d, flaky: %d, skipped: %d\n",
            tests,
            failed.size(),
            flaky.size(),
            skipped));
    return out.toString();
  }

  private static void appendSection(StringBuilder out, String title, List<String> lines) {
    if (!lines.isEmpty()) {
      out.append('\n').append(title).append(":\n");
      lines.forEach(line -> out.append("  ").append(line).append('\n'));
    }
  }
}
