package io.ssyncd.cli;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.util.List;

/**
 * Encodes and decodes the {@code warnings} list of the JSON output. The format is stable, because
 * scripts depend on it.
 */
public final class WarningsJson {
  private WarningsJson() {}

  public static ArrayNode encode(List<Warning> warnings) {
    ArrayNode list = JsonNodeFactory.instance.arrayNode();
    warnings.forEach(warning -> list.add(encode(warning)));
    return list;
  }

  /**
   * Encodes one warning as JSON, and adds the severity and advice that {@link WarningCatalogue}
   * defines for the warning.
   */
  public static ObjectNode encode(Warning warning) {
    ObjectNode node = JsonNodeFactory.instance.objectNode();
    node.put("code", warning.code());
    node.put("text", warning.text());
    node.put("severity", WarningCatalogue.severityOf(warning).lowerCaseName());
    node.put("advice", WarningCatalogue.adviceFor(warning));
    ObjectNode fields = node.putObject("fields");
    warning.fields().forEach(fields::put);
    return node;
  }
}
