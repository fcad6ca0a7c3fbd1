package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code diff}. */
public final class DiffResponse extends JsonView {
  private static final String MEMBERS = "members";

  public DiffResponse(JsonNode json) {
    super(json);
  }

  public long index() {
    return field("index").asLong();
  }

  public String result() {
    return string("result");
  }

  public List<ScopeDiff> scopes() {
    return listOf(field("scopes"), ScopeDiff::new);
  }

  /** Returns the differences outside the records, as text. */
  public List<String> rest() {
    return strings("rest");
  }

  public List<RecordPair> records() {
    return listOf(field("records"), RecordPair::new);
  }

  /** Returns whether more records differ than are listed. */
  public boolean more() {
    return field("more").asBoolean();
  }

  public String firstMember() {
    return field(MEMBERS).path(0).asText();
  }

  public String secondMember() {
    return field(MEMBERS).path(1).asText();
  }

  /** The comparison of one farm, table or map. */
  public static final class ScopeDiff extends ScopeView {
    private static final String RECORDS = "records";

    ScopeDiff(JsonNode json) {
      super(json);
    }

    public String result() {
      return string("result");
    }

    public long firstCount() {
      return field(RECORDS).path(0).asLong();
    }

    public long secondCount() {
      return field(RECORDS).path(1).asLong();
    }
  }

  /** A record on both members. {@link RecordView#isNull} holds where it is missing. */
  public static final class RecordPair extends JsonView {

    RecordPair(JsonNode json) {
      super(json);
    }

    public RecordView first() {
      return new RecordView(field("first"));
    }

    public RecordView second() {
      return new RecordView(field("second"));
    }
  }
}
