package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code data start}, {@code snapshot}, {@code pull} or {@code drop}. */
public final class DataActionResponse extends JsonView {

  public DataActionResponse(JsonNode json) {
    super(json);
  }

  public String datasetName() {
    return string("set");
  }

  public String snapshotName() {
    return string("generation");
  }

  public boolean dryRun() {
    return field("dryRun").asBoolean();
  }

  public List<String> droppedNames() {
    return stringListField("dropped");
  }
}
