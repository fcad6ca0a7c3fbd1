package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import io.ssyncd.log.format.ProtocolLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Compares the table in {@code docs/internals/formats.md} with the product's source. */
class FormatsTableTest {
  private static final Pattern CONSTANT =
      Pattern.compile(
          "static final (?:int|byte) (VERSION(?:_WITH_\\w+)?|(?:NOTICE_)?FORMAT(?:_\\d+)?) ="
              + " (\\S+);");

  /** The kernel and RFC 9562 define these. */
  private static final Set<String> FOREIGN =
      Set.of("Acls.VERSION", "ClearOrPurgeWatermark.VERSION");

  /** The cells of each level, by constant or class. */
  private static final Map<String, List<String>> rows = new TreeMap<>();

  private static final Map<String, String> constants = new TreeMap<>();
  private static final List<String> classes = new ArrayList<>();

  @BeforeAll
  static void readTableAndSource() throws IOException {
    for (String line : Files.readAllLines(Checkout.TOP.resolve("docs/internals/formats.md"))) {
      List<String> cells = Splitter.on('|').trimResults().splitToList(line);
      if (cells.size() > 4 && Set.of("stored", "message", "both").contains(cells.get(2))) {
        rows.put(cells.get(3).replace("`", ""), cells.subList(4, cells.size() - 1));
      }
    }
    for (String module :
        "raft sources haproxy sinks files datasets directories cli".split(" ", -1)) {
      try (Stream<Path> files =
          Files.walk(Checkout.TOP.resolve("ssyncd-" + module + "/src/main/java"))) {
        for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
          classes.add(Checkout.className(file));
          Matcher constant = CONSTANT.matcher(Files.readString(file));
          while (constant.find()) {
            constants.put(Checkout.className(file) + "." + constant.group(1), constant.group(2));
          }
        }
      }
    }
    constants.keySet().removeAll(FOREIGN);
  }

  @Test
  void listsEveryVersionConstantWithItsValue() {
    assertThat(rows.keySet().stream().filter(name -> name.contains(".")))
        .containsExactlyInAnyOrderElementsOf(constants.keySet());
    constants.forEach(
        (name, value) -> {
          if (value.matches("\\d+")) {
            assertThat(rows.get(name).stream().filter(cell -> cell.matches("\\d+")))
                .as("the versions of " + name)
                .endsWith(value);
          }
        });
  }

  @Test
  void namesExistingClasses() {
    assertThat(rows.keySet()).allMatch(name -> classes.contains(name.replaceFirst("\\..*", "")));
  }

  @Test
  void hasOneColumnForEachLevel() {
    assertThat(rows.values()).isNotEmpty().allMatch(cells -> cells.size() == ProtocolLevel.CURRENT);
  }
}
