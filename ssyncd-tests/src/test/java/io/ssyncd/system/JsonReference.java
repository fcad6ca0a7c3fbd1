package io.ssyncd.system;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses docs/reference/json.md. A second-level heading starts a document, and a third-level
 * heading starts a shared structure. A type can link to a structure in three ways:
 *
 * <ul>
 *   <li>{@code [S](#s)} is an object with the fields of S.
 *   <li>{@code list of [S](#s)} is a list of such objects.
 *   <li>{@code fields of [S](#s)} adds those fields to the object at the row's path. A {@code ?}
 *       after the link makes all of them optional.
 * </ul>
 */
public final class JsonReference {
  private static final Pattern ROW = Pattern.compile("\\| (`[^|]+`) \\| ([^|]+) \\|.*");
  private static final Pattern NAME = Pattern.compile("`([^`]+)`");
  private static final Pattern LINK = Pattern.compile("\\[(\\w+)]\\(#\\w+\\)(\\??)");

  private record Row(String path, String type) {}

  /** The keys are headings with their leading number signs. */
  private final Map<String, List<Row>> sections = new LinkedHashMap<>();

  private JsonReference(List<String> lines) {
    String heading = "";
    for (String line : lines) {
      Matcher row = ROW.matcher(line);
      if (line.startsWith("#")) {
        heading = line;
      } else if (row.matches()) {
        List<Row> rows = sections.computeIfAbsent(heading, unused -> new ArrayList<>());
        NAME.matcher(row.group(1))
            .results()
            .forEach(name -> rows.add(new Row(name.group(1), row.group(2))));
      }
    }
  }

  /**
   * Maps each document's heading to the paths and types of its fields, with structures expanded.
   */
  public static Map<String, Map<String, String>> read(Path page) {
    try {
      return new JsonReference(Files.readAllLines(page)).documents();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Map<String, Map<String, String>> documents() {
    Map<String, Map<String, String>> documents = new LinkedHashMap<>();
    for (String heading : sections.keySet()) {
      if (heading.startsWith("## ")) {
        // The page's introduction defines this field for all documents.
        Map<String, String> fields = new LinkedHashMap<>(Map.of("version", "integer"));
        addFields(heading, "", false, fields);
        List.copyOf(fields.keySet()).forEach(path -> addParents(path, fields));
        documents.put(heading.substring("## ".length()), fields);
      }
    }
    return documents;
  }

  /** Adds the lists and objects on a path that have no row of their own. They are required. */
  private static void addParents(String path, Map<String, String> to) {
    for (int dot = path.indexOf('.'); dot >= 0; dot = path.indexOf('.', dot + 1)) {
      String parent = path.substring(0, dot);
      to.putIfAbsent(parent.replaceFirst("\\[]$", ""), parent.endsWith("[]") ? "list" : "object");
    }
  }

  private void addFields(String heading, String prefix, boolean optional, Map<String, String> to) {
    List<Row> rows = sections.get(heading);
    if (rows == null) {
      throw new IllegalArgumentException("json.md has no table under " + heading);
    }
    for (Row row : rows) {
      String path = prefix + row.path();
      List<MatchResult> links = LINK.matcher(row.type()).results().toList();
      if (row.type().startsWith("fields of [")) {
        String inner = row.path().equals(".") ? prefix : path + ".";
        for (MatchResult link : links) {
          addFields("### " + link.group(1), inner, optional || !link.group(2).isEmpty(), to);
        }
        continue;
      }
      String type = LINK.matcher(row.type()).replaceAll("object$2").replace(" of object", "");
      to.put(path, optional && !type.endsWith("?") ? type + "?" : type);
      for (MatchResult link : links) {
        addFields(
            "### " + link.group(1), path + (type.startsWith("list") ? "[]." : "."), false, to);
      }
    }
  }
}
