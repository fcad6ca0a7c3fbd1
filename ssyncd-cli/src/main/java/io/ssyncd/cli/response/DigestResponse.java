package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The daemon's response to {@code ssyncdctl digest}, which compares the members' checksums of the
 * replicated state.
 */
public final class DigestResponse extends JsonView {

  public DigestResponse(JsonNode json) {
    super(json);
  }

  public long comparedAtLogIndex() {
    return field("index").asLong();
  }

  public String overallComparisonResult() {
    return stringField("result");
  }

  public List<MemberDigest> memberDigests() {
    return mapArrayElements(field("members"), MemberDigest::new);
  }

  public List<FarmOrTableDigests> digestsPerFarmOrTable() {
    return mapArrayElements(field("scopes"), FarmOrTableDigests::new);
  }

  public static final class FarmOrTableDigests extends FarmOrTableView {

    FarmOrTableDigests(JsonNode json) {
      super(json);
    }

    public List<MemberDigest> memberDigests() {
      return mapArrayElements(field("members"), MemberDigest::new);
    }
  }

  public static final class MemberDigest extends JsonView {
    private static final String RECORDS = "records";
    private static final String DIGEST = "digest";

    MemberDigest(JsonNode json) {
      super(json);
    }

    public String memberName() {
      return stringField("name");
    }

    /**
     * Returns the result of comparing the members' digests, such as {@code equal} or {@code
     * differs}.
     */
    public String digestComparisonResult() {
      return stringField("result");
    }

    public boolean hasRecordCount() {
      return json().hasNonNull(RECORDS);
    }

    public long recordCount() {
      return field(RECORDS).asLong();
    }

    public boolean hasDigest() {
      return json().hasNonNull(DIGEST);
    }

    public String digest() {
      return stringField(DIGEST);
    }
  }
}
