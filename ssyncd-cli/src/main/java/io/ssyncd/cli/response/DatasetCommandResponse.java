package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The daemon's response to the dataset commands {@code ssyncdctl data start}, {@code data
 * snapshot}, {@code data pull} and {@code data drop}.
 */
public final class DatasetCommandResponse extends JsonView {

  public DatasetCommandResponse(JsonNode json) {
    super(json);
  }

  public String datasetName() {
    return stringField("set");
  }

  public String snapshotName() {
    return stringField("generation");
  }

  public boolean isDryRun() {
    return field("dryRun").asBoolean();
  }

  public List<String> destroyedDatasetCopyNames() {
    return stringListField("dropped");
  }
}
