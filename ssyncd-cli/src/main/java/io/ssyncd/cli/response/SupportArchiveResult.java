package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;

/**
 * The result of {@code ssyncdctl support}, which creates an archive for a bug report. The command
 * builds this JSON document itself, without the daemon.
 */
public final class SupportArchiveResult extends JsonView {

  public SupportArchiveResult(JsonNode json) {
    super(json);
  }

  public String archivePath() {
    return stringField("file");
  }

  public Map<String, String> collectionErrorsByArchiveEntry() {
    return stringMapField("missing");
  }
}
