package io.ssyncd.testkit.release;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The changelog's upgrade steps, which must name each removed setting, value and warning code.
 *
 * @param names the text of each code span, such as {@code a.key} or {@code a.key = value}
 */
public record UpgradeSteps(Set<String> names) {
  private static final Pattern SECTION =
      Pattern.compile("(?ms)^### Upgrade steps$(.*?)(?=^##|\\z)");
  private static final Pattern CODE_SPAN = Pattern.compile("`([^`\\n]+)`");

  /** Reads the steps of all releases after 1.3.0. The working directory must be a module's. */
  public static UpgradeSteps read() throws IOException {
    return parse(Files.readString(Path.of("../CHANGELOG.md")));
  }

  public static UpgradeSteps parse(String changelog) {
    return new UpgradeSteps(
        SECTION
            .matcher(changelog.split("(?m)^## 1\\.3\\.0$", 2)[0])
            .results()
            .flatMap(section -> CODE_SPAN.matcher(section.group(1)).results())
            .map(span -> span.group(1))
            .collect(Collectors.toUnmodifiableSet()));
  }
}
