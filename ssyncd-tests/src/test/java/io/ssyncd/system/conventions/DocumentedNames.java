package io.ssyncd.system.conventions;

import io.ssyncd.system.JsonReference;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * The warning codes, metrics and JSON fields that the reference pages list. Other tests check that
 * these pages match the product.
 */
public final class DocumentedNames {
  private static final Pattern NAME = Pattern.compile("`([^`]+)`");

  private DocumentedNames() {}

  /**
   * Prints the names. {@code scripts/record-baseline} passes a release's {@code docs/reference}.
   */
  public static void main(String[] args) throws IOException {
    read(Path.of(args[0])).forEach(System.out::println);
  }

  /** Returns lines such as {@code warning no-quorum} and {@code json status: leader}. */
  static SortedSet<String> read(Path reference) throws IOException {
    SortedSet<String> names = new TreeSet<>();
    for (String line : Files.readAllLines(reference.resolve("warnings.md"))) {
      addNamesOfFirstColumn(line, "warning ", names);
    }
    for (String line : Files.readAllLines(reference.resolve("metrics.md"))) {
      addNamesOfFirstColumn(line, "metric ", names);
    }
    JsonReference.read(reference.resolve("json.md"))
        .forEach(
            (document, fields) ->
                fields.keySet().forEach(path -> names.add("json " + document + ": " + path)));
    return names;
  }

  private static void addNamesOfFirstColumn(String line, String prefix, SortedSet<String> names) {
    if (line.startsWith("| `")) {
      NAME.matcher(line.substring(0, line.indexOf('|', 1)))
          .results()
          .forEach(name -> names.add(prefix + name.group(1)));
    }
  }
}
