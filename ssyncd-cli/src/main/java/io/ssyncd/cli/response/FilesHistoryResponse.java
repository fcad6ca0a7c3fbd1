package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code files history}. */
public final class FilesHistoryResponse extends JsonView {

  public FilesHistoryResponse(JsonNode json) {
    super(json);
  }

  public long currentVersionNumber() {
    return field("current").asLong();
  }

  public List<FileSetVersionView> versions() {
    return mapArrayElements(field("versions"), FileSetVersionView::new);
  }
}
