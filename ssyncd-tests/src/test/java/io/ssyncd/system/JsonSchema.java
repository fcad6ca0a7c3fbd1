package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * Validates the JSON output of a command against the fields documented in docs/reference/json.md.
 */
public final class JsonSchema {
  private static final Path MANUAL = Path.of("..", "docs", "reference", "json.md");

  /** Maps each documented field path to its type, in the order of the manual. */
  private final Map<String, String> fields = new LinkedHashMap<>();

  private final String command;

  private JsonSchema(String command) {
    this.command = command;
  }

  /**
   * Reads a command's schema from its section of the manual. One section heading may list several
   * commands.
   */
  public static JsonSchema of(String command) {
    JsonSchema schema = new JsonSchema(command);
    JsonReference.read(MANUAL)
        .forEach(
            (heading, fields) -> {
              if (List.of(heading.split(", ")).contains(command)) {
                schema.fields.putAll(fields);
              }
            });
    assertThat(schema.fields).as("the manual has a section " + command).isNotEmpty();
    return schema;
  }

  /** Asserts that the document has every required field and no undocumented field. */
  public void assertValid(JsonNode document) {
    assertThat(document.path("version").asInt()).as(command + ": version").isEqualTo(1);
    for (Map.Entry<String, String> field : fields.entrySet()) {
      assertHasField(document, field.getKey(), field.getValue());
    }
    TreeSet<String> unknown = new TreeSet<>();
    collectFieldPaths(document, "", unknown);
    unknown.removeIf(this::isKnown);
    assertThat(unknown)
        .as(command + ": fields that docs/reference/json.md does not name")
        .isEmpty();
  }

  /**
   * Returns all nodes at a dotted path, in which {@code *} matches every field and {@code []}
   * matches every array element.
   */
  public static List<JsonNode> nodesAt(JsonNode document, String path) {
    List<JsonNode> now = List.of(document);
    for (String step : path.isEmpty() ? new String[0] : path.split("\\.")) {
      List<JsonNode> next = new ArrayList<>();
      for (JsonNode node : now) {
        if (step.equals("*")) {
          node.forEach(next::add);
        } else if (step.endsWith("[]")) {
          node.path(step.substring(0, step.length() - 2)).forEach(next::add);
        } else if (node.has(step)) {
          next.add(node.get(step));
        }
      }
      now = next;
    }
    return now;
  }

  private void assertHasField(JsonNode document, String path, String type) {
    int dot = path.lastIndexOf('.');
    String name = path.substring(dot + 1);
    for (JsonNode parent : nodesAt(document, dot < 0 ? "" : path.substring(0, dot))) {
      if (name.equals("*")) {
        parent.forEach(value -> assertType(path, type, value));
      } else if (parent.isObject() && (parent.has(name) || !type.endsWith("?"))) {
        assertThat(parent.has(name)).as("%s: %s in %s", command, path, parent).isTrue();
        assertType(path, type, parent.get(name));
      }
    }
  }

  private void assertType(String path, String type, JsonNode value) {
    String bare = type.replace("?", "").replace(" or null", "");
    if (value.isNull()) {
      assertThat(type).as("%s: %s is null", command, path).contains("or null");
      return;
    }
    boolean is =
        switch (bare) {
          case "integer" -> value.isIntegralNumber();
          case "number" -> value.isNumber();
          case "text" -> value.isTextual();
          case "time" -> value.isTextual() && Instant.parse(value.asText()) != null;
          case "boolean" -> value.isBoolean();
          case "object" -> value.isObject();
          case "list" -> value.isArray();
          default ->
              throw new IllegalArgumentException("the manual's type of " + path + ": " + type);
        };
    assertThat(is).as("%s: %s is a %s: %s", command, path, type, value).isTrue();
  }

  private boolean isKnown(String path) {
    return fields.keySet().stream()
        .anyMatch(
            known ->
                path.matches(
                    known
                        .replace("[]", "\u0000")
                        .replace(".", "\\.")
                        .replace("*", "[^.]+")
                        .replace("\u0000", "\\[\\]")));
  }

  /**
   * Collects all field paths recursively, including those inside arrays. Skips the record pairs in
   * the output of {@code diff}.
   */
  private void collectFieldPaths(JsonNode node, String prefix, TreeSet<String> to) {
    for (Map.Entry<String, JsonNode> field : node.properties()) {
      String path = prefix + field.getKey().replace('.', '_');
      to.add(path);
      if (field.getValue().isObject()) {
        collectFieldPaths(field.getValue(), path + ".", to);
      } else if (!command.equals("diff") || !path.equals("records")) {
        for (JsonNode element : field.getValue()) {
          if (element.isObject()) {
            collectFieldPaths(element, path + "[].", to);
          }
        }
      }
    }
  }
}
