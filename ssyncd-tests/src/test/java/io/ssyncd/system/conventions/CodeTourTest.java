package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that every class named in {@code docs/internals/code-tour.md} exists and appears at most
 * once in each section.
 */
class CodeTourTest {
  private static final Pattern STEP = Pattern.compile("(?m)^\\| `([\\w.]+)` \\| `(\\w+)` \\|");
  private static final Path TOP = Path.of("").toAbsolutePath().getParent();

  @Test
  void everyClassNamedInTheCodeTourExists() throws IOException {
    List<String> missing = new ArrayList<>();
    int found = 0;
    for (String section :
        Files.readString(TOP.resolve("docs/internals/code-tour.md")).split("\n## ")) {
      Set<String> visited = new HashSet<>();
      Matcher step = STEP.matcher(section);
      while (step.find()) {
        String name = step.group(1) + "." + step.group(2);
        assertThat(visited.add(name)).as("%s is there once", name).isTrue();
        if (!classExists(name)) {
          missing.add(name);
        }
        found++;
      }
    }
    assertThat(missing).isEmpty();
    assertThat(found).isGreaterThan(30);
  }

  private static boolean classExists(String name) throws IOException {
    String file = "src/main/java/io/ssyncd/" + name.replace('.', '/') + ".java";
    try (Stream<Path> modules = Files.list(TOP)) {
      return modules.anyMatch(module -> Files.exists(module.resolve(file)));
    }
  }
}
