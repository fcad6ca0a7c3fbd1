package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The response to {@code ssyncdctl files dismiss}, which clears the warning about conflict copies.
 * A conflict copy is a locally edited file that ssyncd saved before overwriting it with a published
 * version.
 */
public final class FilesDismissResponse extends JsonView {

  public FilesDismissResponse(JsonNode json) {
    super(json);
  }

  public String fileSetName() {
    return stringField("set");
  }

  public List<MemberDismissResult> memberResults() {
    return mapArrayElements(field("members"), MemberDismissResult::new);
  }

  /**
   * The outcome of {@code ssyncdctl files dismiss} on one member that has conflict copies. A
   * conflict copy is a locally edited file that ssyncd saved before overwriting it.
   */
  public static final class MemberDismissResult extends JsonView {
    private static final String ERROR = "error";

    MemberDismissResult(JsonNode json) {
      super(json);
    }

    public String memberName() {
      return stringField("name");
    }

    public int reportedConflictCopyCount() {
      return field("copies").asInt();
    }

    public boolean hasError() {
      return json().hasNonNull(ERROR);
    }

    public String error() {
      return stringField(ERROR);
    }
  }
}
