package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;

/** A version of a file set. */
public final class FileSetVersionView extends JsonView {
  private static final String NUMBER = "number";

  public FileSetVersionView(JsonNode json) {
    super(json);
  }

  public long number() {
    return field(NUMBER).asLong();
  }

  /** Returns the number as text, which is empty if the number is missing. */
  public String numberText() {
    return string(NUMBER);
  }

  public String author() {
    return string("author");
  }

  public String at() {
    return timestamp("at");
  }

  public String note() {
    return string("note");
  }

  public String state() {
    return string("state");
  }

  /** Returns the reason for a refusal or rollback. */
  public String why() {
    return string("why", "");
  }
}
