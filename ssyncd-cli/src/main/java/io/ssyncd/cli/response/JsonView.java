package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;

/**
 * The base class of the read-only wrappers that give typed access to the daemon's JSON responses. A
 * wrapper neither copies nor changes the JSON. Accessors cache nothing, so each call returns a new
 * collection.
 */
abstract class JsonView {
  private final JsonNode json;

  JsonView(JsonNode json) {
    this.json = json;
  }

  final JsonNode json() {
    return json;
  }

  /** Returns the named JSON field, or Jackson's {@code MissingNode} if the field does not exist. */
  final JsonNode field(String name) {
    return json.path(name);
  }

  /**
   * Returns the named field as text. A missing field gives an empty string, and a JSON null gives
   * the string "null".
   */
  final String stringField(String name) {
    return field(name).asText();
  }

  /** Returns the named field as text, or {@code fallback} if the field is missing or null. */
  final String stringField(String name, String fallback) {
    return field(name).asText(fallback);
  }

  /** Returns an ISO-8601 instant, or a dash if the field is missing or null. */
  final String timestampField(String name) {
    return stringField(name, "-");
  }

  final OptionalLong optionalLongField(String name) {
    JsonNode value = field(name);
    return value.isNumber() ? OptionalLong.of(value.asLong()) : OptionalLong.empty();
  }

  final List<String> stringListField(String name) {
    return mapArrayElements(field(name), JsonNode::asText);
  }

  final List<Long> longListField(String name) {
    return mapArrayElements(field(name), JsonNode::asLong);
  }

  /**
   * Returns the entries of the JSON object in the named field, with their values as text, in
   * document order.
   */
  final Map<String, String> stringMapField(String name) {
    Map<String, String> values = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> entry : field(name).properties()) {
      values.put(entry.getKey(), entry.getValue().asText());
    }
    return values;
  }

  /**
   * Converts a JSON object whose values are counts into a map from field name to count, in document
   * order.
   */
  static Map<String, Long> toCountsByFieldName(JsonNode object) {
    Map<String, Long> counts = new LinkedHashMap<>();
    for (Map.Entry<String, JsonNode> entry : object.properties()) {
      counts.put(entry.getKey(), entry.getValue().asLong());
    }
    return counts;
  }

  static <T> List<T> mapArrayElements(JsonNode array, Function<JsonNode, T> viewFactory) {
    List<T> elements = new ArrayList<>(array.size());
    for (JsonNode element : array) {
      elements.add(viewFactory.apply(element));
    }
    return elements;
  }
}
