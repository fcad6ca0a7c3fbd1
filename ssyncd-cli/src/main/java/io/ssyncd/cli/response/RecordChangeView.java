package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** A change to a record, from {@code history} or {@code watch}. */
public final class RecordChangeView extends RecordView {
  private static final String OP = "op";
  private static final String INDEX = "index";

  public RecordChangeView(JsonNode json) {
    super(json);
  }

  public boolean hasChangeType() {
    return json().has(OP);
  }

  /**
   * Returns the type of the change: {@code put} or {@code delete} for one record, {@code clear} for
   * many records, or {@code restored} if a snapshot replaced the whole replicated state.
   */
  public String changeType() {
    return stringField(OP);
  }

  public long logIndex() {
    return field(INDEX).asLong();
  }

  /** Returns the log index as text, which is empty if the index is missing. */
  public String logIndexAsText() {
    return stringField(INDEX);
  }

  public String changedAt() {
    return timestampField("at");
  }
}
