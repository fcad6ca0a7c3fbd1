package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** The response to {@code files write} or {@code files restore}. */
public final class FilesPublishResponse extends JsonView {

  public FilesPublishResponse(JsonNode json) {
    super(json);
  }

  public String fileSetName() {
    return stringField("set");
  }

  public String publishOutcome() {
    return stringField("result");
  }

  public long versionNumber() {
    return field("number").asLong();
  }

  /** Returns the number of the previous version, or 0 if there is none. */
  public long previousVersionNumber() {
    return field("base").asLong();
  }

  /** Returns why the new version was refused or rolled back, or an empty string. */
  public String failureReason() {
    return stringField("why", "");
  }
}
