package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** A version of a file set. */
public final class FileSetVersionView extends JsonView {
  private static final String NUMBER = "number";

  public FileSetVersionView(JsonNode json) {
    super(json);
  }

  public long versionNumber() {
    return field(NUMBER).asLong();
  }

  /** Returns the version number as text, or an empty string if the number is missing. */
  public String versionNumberAsText() {
    return stringField(NUMBER);
  }

  public String author() {
    return stringField("author");
  }

  public String publishedAt() {
    return timestampField("at");
  }

  public String operatorComment() {
    return stringField("note");
  }

  public String rolloutState() {
    return stringField("state");
  }

  /** Returns why this version was refused or rolled back, or an empty string. */
  public String refusalOrRollbackReason() {
    return stringField("why", "");
  }
}
