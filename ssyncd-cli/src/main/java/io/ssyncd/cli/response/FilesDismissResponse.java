package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * The daemon's response to {@code ssyncdctl files dismiss}, which clears the warning about conflict
 * copies.
 */
public final class FilesDismissResponse extends JsonView {

  public FilesDismissResponse(JsonNode json) {
    super(json);
  }

  public String fileSetName() {
    return string("set");
  }

  public List<Dismissal> members() {
    return listOf(field("members"), Dismissal::new);
  }

  /** The outcome of clearing the warning on one member that has conflict copies. */
  public static final class Dismissal extends JsonView {
    private static final String ERROR = "error";

    Dismissal(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public int conflictCopyCount() {
      return field("copies").asInt();
    }

    public boolean hasError() {
      return json().hasNonNull(ERROR);
    }

    public String error() {
      return string(ERROR);
    }
  }
}
