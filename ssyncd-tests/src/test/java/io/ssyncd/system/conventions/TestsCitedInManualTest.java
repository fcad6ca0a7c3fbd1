package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the tests which the docs cite as evidence for a guarantee exist. */
class TestsCitedInManualTest {
  /**
   * Matches a test reference in the docs: {@code `SomeTest`}, {@code `SomeTest#someMethod`}, or
   * {@code `#otherMethod`} for the class named last.
   */
  private static final Pattern NAMED =
      Pattern.compile("`([A-Z]\\w*(?:Test|Contract))?(?:#(\\w+)(\\*)?)?`");

  @ParameterizedTest
  @ValueSource(strings = {"guarantees.md", "internals/threat-model.md", "internals/atomix.md"})
  void testsCitedInTheDocsExist(String page) throws IOException {
    Map<String, String> sources = sources();
    List<String> missing = new ArrayList<>();
    int found = 0;
    String last = "";
    Matcher named = NAMED.matcher(Files.readString(Checkout.TOP.resolve("docs").resolve(page)));
    while (named.find()) {
      last = named.group(1) == null ? last : named.group(1);
      String method = named.group(2) == null ? "" : named.group(2);
      String end = method.isEmpty() || named.group(3) != null ? "" : "(";
      if (sources.getOrDefault(last, "").contains(method.isEmpty() ? last : " " + method + end)) {
        found++;
      } else {
        missing.add(last + "#" + method);
      }
    }
    assertThat(missing).isEmpty();
    assertThat(found).isGreaterThan(30);
  }

  private static Map<String, String> sources() throws IOException {
    Map<String, String> sources = new HashMap<>();
    Checkout.testSources()
        .forEach((file, text) -> sources.merge(Checkout.className(file), text, String::concat));
    return sources;
  }
}
