package io.ssyncd.system;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;

/** Parses the output of {@code ssyncdctl -o json write}. */
public final class WriteReportJson {
  private static final ObjectMapper JSON = new ObjectMapper();

  private WriteReportJson() {}

  /**
   * Returns the report for the single farm, table or map that was written, and fails if there is
   * not exactly one.
   */
  public static JsonNode of(ExternalCommand.ExitCodeAndOutput result) throws IOException {
    JsonNode scopes = JSON.readTree(result.stdout()).path("scopes");
    if (scopes.size() != 1) {
      throw new AssertionError("not one scope: " + result);
    }
    return scopes.path(0);
  }
}
