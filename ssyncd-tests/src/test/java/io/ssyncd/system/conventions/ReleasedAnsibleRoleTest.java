package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.storage.ReleasedDataArchive;
import io.ssyncd.testkit.release.EarlierReleases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * An inventory written for an earlier release still works: the role keeps each variable and its
 * default, and still reads it. {@code scripts/ansible-drill} tests the variables' effects.
 */
class ReleasedAnsibleRoleTest {
  private static final Path ROLE = Path.of("../deploy/ansible/roles/ssyncd");

  /** A top-level key, and its value with any indented lines. */
  private static final Pattern VARIABLE = Pattern.compile("(?m)^(\\w+):(.*(?:\\n +.*)*)");

  /** Comments, task names and failure messages, which mention a variable without reading it. */
  private static final Pattern PROSE =
      Pattern.compile("(?m)^ *(?:#|- name:).*|\\{#.*#}|^( *)fail_msg:.*(?:\\n\\1 .*)*");

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void keepsEachVariableAndItsDefault(String release) throws IOException {
    assertThat(readVariables(ROLE.resolve("defaults/main.yml")))
        .containsAllEntriesOf(released(release));
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void stillReadsEachVariable(String release) throws IOException {
    Set<String> words = new HashSet<>();
    for (String directory : List.of("tasks", "templates", "vars")) {
      try (Stream<Path> files = Files.walk(ROLE.resolve(directory))) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          words.addAll(
              List.of(PROSE.matcher(Files.readString(file)).replaceAll("").split("\\W+", -1)));
        }
      }
    }
    Set<String> names = released(release).keySet();
    assertThat(names).filteredOn(name -> !words.contains(name)).as("unused variables").isEmpty();
    assertThat(readVariables(ROLE.resolve("vars/main.yml")).keySet())
        .as("variables that take precedence over the inventory")
        .doesNotContainAnyElementsOf(names);
  }

  private static Map<String, String> released(String release) throws IOException {
    return readVariables(ReleasedDataArchive.resource(release, "ansible-defaults.yml"));
  }

  private static Map<String, String> readVariables(Path file) throws IOException {
    Map<String, String> variables = new TreeMap<>();
    VARIABLE
        .matcher(Files.readString(file))
        .results()
        .forEach(found -> variables.put(found.group(1), found.group(2).strip()));
    assertThat(variables).as("the variables in %s", file).isNotEmpty();
    return variables;
  }
}
