package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code purge}. */
public final class PurgeResponse extends JsonView {

  public PurgeResponse(JsonNode json) {
    super(json);
  }

  public String purgeOutcome() {
    return stringField("result");
  }

  public List<FarmOrTableRecordCount> purgedRecordCounts() {
    return mapArrayElements(
        field("scopes"), each -> ResponseJson.read(each, FarmOrTableRecordCount.class));
  }

  public ErasureProgress diskErasureProgress() {
    return new ErasureProgress(field("members"));
  }

  public List<String> kernelTablesAndMapsNotPurged() {
    return stringListField("stays");
  }

  /**
   * The names of the members, grouped by their progress in erasing the purged records from disk.
   */
  public static final class ErasureProgress extends JsonView {

    ErasureProgress(JsonNode json) {
      super(json);
    }

    public List<String> membersFinishedErasing() {
      return stringListField("done");
    }

    public List<String> membersWithPendingErasure() {
      return stringListField("open");
    }

    public List<String> unreachableMembers() {
      return stringListField("away");
    }
  }
}
