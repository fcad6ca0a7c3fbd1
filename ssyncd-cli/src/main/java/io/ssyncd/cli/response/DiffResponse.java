package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The daemon's response to {@code ssyncdctl diff}, which compares the records of two members. */
public final class DiffResponse extends JsonView {
  private static final String MEMBERS = "members";

  public DiffResponse(JsonNode json) {
    super(json);
  }

  public long comparedAtLogIndex() {
    return field("index").asLong();
  }

  public String overallComparisonResult() {
    return stringField("result");
  }

  public List<FarmOrTableDiff> diffsPerFarmOrTable() {
    return mapArrayElements(field("scopes"), FarmOrTableDiff::new);
  }

  /**
   * Returns descriptions of the differences between the two members' replicated states, other than
   * differing records.
   */
  public List<String> metadataDifferences() {
    return stringListField("rest");
  }

  public List<RecordPair> differingRecords() {
    return mapArrayElements(field("records"), RecordPair::new);
  }

  public boolean hasMoreDifferingRecords() {
    return field("more").asBoolean();
  }

  public String firstMember() {
    return field(MEMBERS).path(0).asText();
  }

  public String secondMember() {
    return field(MEMBERS).path(1).asText();
  }

  public static final class FarmOrTableDiff extends FarmOrTableView {
    private static final String RECORDS = "records";

    FarmOrTableDiff(JsonNode json) {
      super(json);
    }

    public String comparisonResult() {
      return stringField("result");
    }

    public long recordCountOnFirstMember() {
      return field(RECORDS).path(0).asLong();
    }

    public long recordCountOnSecondMember() {
      return field(RECORDS).path(1).asLong();
    }
  }

  /**
   * One record as stored on each of the two compared members. If a member lacks the record, {@link
   * RecordView#isRecordMissing} is true for that member's side of the pair.
   */
  public static final class RecordPair extends JsonView {

    RecordPair(JsonNode json) {
      super(json);
    }

    public RecordView recordOnFirstMember() {
      return new RecordView(field("first"));
    }

    public RecordView recordOnSecondMember() {
      return new RecordView(field("second"));
    }
  }
}
