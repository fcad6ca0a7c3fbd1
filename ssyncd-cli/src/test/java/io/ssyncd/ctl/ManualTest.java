package io.ssyncd.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Tests that the commands shown in the documentation parse and that its links resolve. */
class ManualTest {
  private static final Path REPOSITORY_ROOT = Path.of("..");

  /**
   * Matches a command between backticks or in an indented code block, where a host prompt may
   * precede it.
   */
  private static final Pattern COMMAND =
      // A wrapped line of a sample warning can begin with "ssyncd cannot".
      Pattern.compile("(?m)(?:`|^ {4,}(?:\\w+# )?)(ssyncd(?:ctl)? (?!cannot )[^`{;\\n]+)");

  /**
   * Matches a command in the command reference table, where the "ssyncdctl" prefix may be omitted.
   */
  private static final Pattern TABLE_COMMAND = Pattern.compile("`(?:ssyncdctl )?([a-z][^`]*)`");

  private static final Pattern WARNING =
      Pattern.compile(
          "(?:new Warning|new LogWarning|new"
              + " LinkException|\\.warn)\\(\\s*\"([a-z]+(?:-[a-z]+)+)\"");

  private static final Pattern LINK = Pattern.compile("\\]\\(([^)\\s]+)\\)");

  /** Maps placeholders in the documentation to example values that parse. */
  private static final Map<String, String> PLACEHOLDER_VALUES =
      Map.of(
          "HOST:PORT",
          "10.0.0.4:7777",
          "ADDRESS:PORT",
          "10.0.0.1:7777",
          "VERB",
          "status",
          "\"$@\"",
          "drain");

  @Test
  void everyCommandInTheManualParses() throws IOException {
    Set<String> commands = new TreeSet<>();
    for (Path page : pages()) {
      Matcher found = COMMAND.matcher(Files.readString(page));
      while (found.find()) {
        commands.add(found.group(1));
      }
    }
    Files.readAllLines(REPOSITORY_ROOT.resolve("docs/reference/commands.md")).stream()
        .filter(line -> line.startsWith("| `ssyncdctl "))
        .flatMap(line -> TABLE_COMMAND.matcher(line.split(" \\| ", 2)[0]).results())
        .forEach(found -> commands.add("ssyncdctl " + found.group(1)));
    assertThat(commands).hasSizeGreaterThan(60);
    // Building a parser takes far longer than parsing, so all commands share these two.
    CommandLine ctl = Main.commandLine();
    CommandLine daemon = io.ssyncd.daemon.Main.commandLine();
    assertThat(commands)
        .allSatisfy(
            command ->
                assertThatCode(() -> parse(command.startsWith("ssyncdctl") ? ctl : daemon, command))
                    .as(command)
                    .doesNotThrowAnyException());
  }

  private static void parse(CommandLine line, String command) {
    List<String> words = new ArrayList<>();
    for (String word : command.replaceFirst(" +(#|&&|\\|).*", "").split(" ")) {
      if (!word.equals("...")) {
        words.add(PLACEHOLDER_VALUES.getOrDefault(word, word));
      }
    }

    try {
      line.parseArgs(words.subList(1, words.size()).toArray(String[]::new));
    } catch (CommandLine.MissingParameterException e) {
      // The documentation may mention a command without its required arguments. Unknown commands
      // and options still fail the test.
      assertThat(e).hasMessageContaining("Missing required");
    }
  }

  /**
   * The Raft module cannot depend on the warning catalogue, so it uses string literals for its
   * warning codes.
   */
  @Test
  void warningCatalogueListsEveryWarningCodeUsedInSourceFiles() throws IOException {
    Set<String> codes = new TreeSet<>();
    try (Stream<Path> files = Files.walk(REPOSITORY_ROOT)) {
      for (Path file :
          files
              .filter(
                  file -> file.toString().matches("\\.\\./ssyncd-[a-z]+/src/main/java/.*\\.java"))
              .toList()) {
        WARNING.matcher(Files.readString(file)).results().forEach(code -> codes.add(code.group(1)));
      }
    }
    assertThat(codes)
        .contains("disk-low")
        .allSatisfy(code -> assertThat(WarningCatalogue.find(code)).as(code).isPresent());
  }

  @Test
  void everyLinkInTheManualResolves() throws IOException {
    Set<String> dead = new TreeSet<>();
    for (Path page : pages()) {
      Matcher link = LINK.matcher(Files.readString(page));
      while (link.find()) {
        String[] parts = link.group(1).split("#", 2);
        if (parts[0].startsWith("https:")) {
          continue;
        }
        Path target = parts[0].isEmpty() ? page : page.resolveSibling(parts[0]);
        if (!Files.exists(target) || parts.length == 2 && !anchors(target).contains(parts[1])) {
          dead.add(REPOSITORY_ROOT.relativize(page) + ": " + link.group(1));
        }
      }
    }
    assertThat(dead).isEmpty();
  }

  /** Returns the link anchors that GitHub generates for the headings of a Markdown page. */
  private static List<String> anchors(Path page) throws IOException {
    return Files.readAllLines(page).stream()
        .filter(line -> line.matches("#+ .*"))
        .map(line -> line.replaceFirst("#+ ", "").toLowerCase(Locale.ROOT))
        .map(heading -> heading.replaceAll("[^\\w\\- ]", "").replace(' ', '-'))
        .toList();
  }

  private static List<Path> pages() throws IOException {
    try (Stream<Path> docs = Files.walk(REPOSITORY_ROOT.resolve("docs"))) {
      List<Path> pages =
          new ArrayList<>(docs.filter(page -> page.toString().endsWith(".md")).toList());
      for (String other :
          List.of(
              "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "kmodule/README.md")) {
        pages.add(REPOSITORY_ROOT.resolve(other));
      }
      return pages;
    }
  }
}
