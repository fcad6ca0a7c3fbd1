package io.ssyncd.ctl.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.WarningView;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.util.Set;

/**
 * Reduces the response to {@code status} to what a bug report may contain: numbers, flags, the
 * listed text fields, and the warnings as the status page shows them. Any other text is left out,
 * including the fields that a daemon of another release adds.
 */
final class PublicStatus {
  /** These fields hold names, states, times, or reasons that the status page shows too. */
  private static final Set<String> PUBLIC_TEXT_FIELDS =
      Set.of(
          """
          address apart aside at author awaited certificateExpiry clientPath cluster clusterIdentity
          coming detail failing from generation holds impact kind lastServed lastWrite leader live
          member name node origin probe reason release role rule scope state stateSince subject to
          trackWhy vip why\
          """
              .split("\\s"));

  private PublicStatus() {}

  static JsonNode of(ObjectNode status) {
    return filter("", status);
  }

  /** The elements of a list count as values of the field that holds the list. */
  private static JsonNode filter(String field, JsonNode value) {
    if (value instanceof ArrayNode array) {
      ArrayNode copy = array.arrayNode();
      array.forEach(element -> copy.add(filter(field, element)));
      return copy;
    }
    if (field.equals("warnings")) {
      WarningView warning = ResponseJson.read(value, WarningView.class);
      return ResponseJson.write(
          WarningView.of(ClientDataRedactor.redactForStatusPage(warning.toWarning())));
    }
    if (value instanceof ObjectNode object) {
      ObjectNode copy = object.objectNode();
      // The keys of "instances" are the names of VRRP instances, and the values are their states.
      boolean states = field.equals("instances");
      object
          .properties()
          .forEach(
              each ->
                  copy.set(
                      each.getKey(), filter(states ? "state" : each.getKey(), each.getValue())));
      return copy;
    }
    if (!value.isTextual()) {
      return value;
    }
    return TextNode.valueOf(
        PUBLIC_TEXT_FIELDS.contains(field)
            ? ClientDataRedactor.stripPrivateText(value.textValue())
            : ClientDataRedactor.OMITTED);
  }
}
