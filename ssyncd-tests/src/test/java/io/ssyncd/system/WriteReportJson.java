package io.ssyncd.system;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;

/** What {@code -o json write} says. */
public final class WriteReportJson {
  private static final ObjectMapper JSON = new ObjectMapper();

  private WriteReportJson() {}

  /** The report on the one scope that was written. */
  public static JsonNode of(ExternalCommand.Result answer) throws IOException {
    JsonNode scopes = JSON.readTree(answer.out()).path("scopes");
    if (scopes.size() != 1) {
      throw new AssertionError("not one scope: " + answer);
    }
    return scopes.path(0);
  }
}
