package io.ssyncd.testkit.report;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;

/**
 * Summarises Surefire's XML reports: the slowest classes, the totals, and the tests that failed,
 * were skipped unexpectedly or passed only on their retry. It also finds skips in a drill's output.
 *
 * <p>{@code ./run-tests} starts this class as a source file, because a failed build may not have
 * compiled it. It must therefore depend on the JDK alone.
 */
public final class TestSummary {
  /** The reason that {@link DeadlineCondition} gives. {@code ./run-tests} looks for this text. */
  static final String LEFT_OUT = "Left out for lack of time";

  static final int EXIT_FAILED = 1;
  static final int EXIT_UNEXPECTED_SKIPS = 3;

  private static final int SLOWEST_CLASSES = 20;
  private static final Pattern SKIP_IN_DRILL = Pattern.compile("NOT (RUN|TESTED)|^ok .* # SKIP");

  private record ExpectedSkip(String test, String message) {}

  private record TestClassDuration(String module, String className, double seconds) {}

  private final List<TestClassDuration> classes = new ArrayList<>();
  private final List<String> failed = new ArrayList<>();
  private final List<String> flaky = new ArrayList<>();
  private final List<String> unreadable = new ArrayList<>();
  private final List<ExpectedSkip> expectedSkips = new ArrayList<>();
  private final List<String> unexpectedSkips = new ArrayList<>();
  private final Set<String> classesLeftOut = new TreeSet<>();
  private int tests;
  private int skipped;

  private TestSummary(Path checkout) throws IOException {
    Path list = checkout.resolve("build/expected-skips.txt");
    for (String line : Files.readAllLines(list)) {
      if (!line.isBlank() && !line.startsWith("#")) {
        String[] fields = line.split("\\|", 2);
        if (fields.length != 2 || fields[0].isBlank() || fields[1].isBlank()) {
          throw new IOException(list + " has a line that is not \"TEST | MESSAGE\": " + line);
        }
        expectedSkips.add(new ExpectedSkip(fields[0].strip(), fields[1].strip()));
      }
    }
  }

  /**
   * Without arguments, prints the summary of the whole run in the current directory. {@code
   * --reports SUBDIRECTORY} and {@code --drill COMMAND LOG} instead check one step, and exit with
   * its {@link #exitCode}.
   */
  public static void main(String[] args) throws IOException {
    Path checkout = Path.of(".");
    if (args.length == 0) {
      System.out.print(ofReports(checkout, "").formatSummary());
      return;
    }
    TestSummary step =
        switch (args[0]) {
          case "--reports" -> ofReports(checkout, args[1]);
          case "--drill" -> ofDrill(checkout, args[1], Path.of(args[2]));
          default -> throw new IllegalArgumentException("Unknown option: " + args[0]);
        };
    System.out.print(step.formatStep());
    System.exit(step.exitCode());
  }

  /** Reads the reports in and below this subdirectory of each module's {@code surefire-reports}. */
  static TestSummary ofReports(Path checkout, String subdirectory) throws IOException {
    TestSummary summary = new TestSummary(checkout);
    for (Path module : listSortedEntries(checkout, 1)) {
      Path reports = module.resolve("target/surefire-reports").resolve(subdirectory);
      for (Path report : listSortedEntries(reports, 2)) {
        if (report.getFileName().toString().matches("TEST-.*\\.xml")) {
          summary.readReport(module.getFileName().toString(), report);
        }
      }
    }
    return summary;
  }

  /** Reads the output of a drill that did not fail. The drill counts as one test. */
  static TestSummary ofDrill(Path checkout, String command, Path log) throws IOException {
    TestSummary summary = new TestSummary(checkout);
    summary.tests = 1;
    // Unlike Files.readString, this tolerates output that is not UTF-8.
    new String(Files.readAllBytes(log), StandardCharsets.UTF_8)
        .lines()
        .filter(SKIP_IN_DRILL.asPredicate())
        .forEach(line -> summary.recordSkip(command, line));
    return summary;
  }

  /** A step that selected no test has failed, although Maven accepts that. */
  int exitCode() {
    if (selectedNoTest() || !failed.isEmpty() || !unreadable.isEmpty()) {
      return EXIT_FAILED;
    }
    return unexpectedSkips.isEmpty() ? 0 : EXIT_UNEXPECTED_SKIPS;
  }

  private boolean selectedNoTest() {
    return tests == 0 && classesLeftOut.isEmpty() && unreadable.isEmpty();
  }

  private static List<Path> listSortedEntries(Path directory, int depth) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> entries = Files.walk(directory, depth)) {
      return entries.sorted().toList();
    }
  }

  private void recordSkip(String test, String message) {
    skipped++;
    if (expectedSkips.stream()
        .noneMatch(skip -> test.contains(skip.test) && message.contains(skip.message))) {
      unexpectedSkips.add(test + ": " + firstLine(message));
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
        case "skipped" -> {
          // A condition's reason is in the attribute, and an assumption's is in the stack trace.
          String message = attributeOrEmpty(xml, "message") + "\n" + xml.getElementText();
          if (message.startsWith(LEFT_OUT)) {
            tests--;
            classesLeftOut.add(suite.substring(suite.lastIndexOf('.') + 1));
          } else {
            recordSkip(test, message);
          }
        }
        case "failure", "error" -> failed.add(test + ": " + describeFailureCause(xml));
        case "flakyFailure", "flakyError" -> {
          flaky.add(test + ": " + describeFailureCause(xml));
          retried = true;
        }
        case "rerunFailure", "rerunError" -> retried = true;
        default -> {}
      }
    }
    // Surefire reports no test case, not even a skipped one, if an assumption fails in @BeforeAll.
    if (test.isEmpty()) {
      tests++;
      recordSkip(suite, "No test of this class ran. Check the assumptions in its @BeforeAll.");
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

  /** Returns the findings of one step, or nothing if every test passed. */
  String formatStep() {
    if (selectedNoTest()) {
      return "No tests ran.\n";
    }
    StringBuilder out = new StringBuilder();
    appendFindings(out);
    if (!classesLeftOut.isEmpty()) {
      out.append("\n" + LEFT_OUT + ": " + String.join(", ", classesLeftOut) + "\n");
    }
    return out.toString();
  }

  String formatSummary() {
    if (selectedNoTest()) {
      return "\nNo Java tests ran.\n";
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
    appendFindings(out);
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

  private void appendFindings(StringBuilder out) {
    appendSection(out, "Unreadable reports, so the totals are incomplete", unreadable);
    appendSection(
        out, "Skipped tests that build/expected-skips.txt does not list", unexpectedSkips);
    appendSection(out, "Failed tests", failed);
    appendSection(
        out, "Flaky tests, which passed only on their retry. Find the cause of each", flaky);
  }

  private static void appendSection(StringBuilder out, String title, List<String> lines) {
    if (!lines.isEmpty()) {
      out.append('\n').append(title).append(":\n");
      lines.forEach(line -> out.append("  ").append(line).append('\n'));
    }
  }
}
