package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;

/**
 * Any object in the responses to the {@code directories} commands. One class serves them all,
 * because only one formatter reads them. docs/reference/json.md lists the fields.
 */
public final class DirectoryView extends JsonView {
  public DirectoryView(JsonNode json) {
    super(json);
  }

  public String text(String name) {
    return stringField(name);
  }

  public long number(String name) {
    return field(name).asLong();
  }

  public boolean is(String name) {
    return field(name).asBoolean();
  }

  public List<String> texts(String name) {
    return stringListField(name);
  }

  public Map<String, String> textsByMember(String name) {
    return stringMapField(name);
  }

  public List<DirectoryView> objects(String name) {
    return mapArrayElements(field(name), DirectoryView::new);
  }
}
