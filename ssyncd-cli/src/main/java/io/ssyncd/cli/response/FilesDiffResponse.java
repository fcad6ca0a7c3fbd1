package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code files diff}. */
public final class FilesDiffResponse extends JsonView {
  private static final String WITHHELD = "withheld";

  public FilesDiffResponse(JsonNode json) {
    super(json);
  }

  /**
   * Returns the member name or the file set version number with which the local files were
   * compared. Returns an empty string if no version has been published.
   */
  public String comparisonBaseline() {
    return stringField("against");
  }

  public List<FileDiff> differingFiles() {
    return mapArrayElements(field("files"), FileDiff::new);
  }

  public long omittedFileCount() {
    return field("more").asLong();
  }

  public boolean hasFilesThatCannotBeReplicated() {
    return json().hasNonNull(WITHHELD);
  }

  /**
   * Returns a message about the local files that belong to the file set but cannot be replicated.
   */
  public String unreplicableFilesDescription() {
    return stringField(WITHHELD);
  }

  public static final class FileDiff extends JsonView {

    FileDiff(JsonNode json) {
      super(json);
    }

    public String path() {
      return stringField("path");
    }

    public String changeType() {
      return stringField("change");
    }

    /** Returns the attributes that differ, such as {@code content}. */
    public List<String> changedAttributes() {
      return stringListField("what");
    }

    public List<String> diffLines() {
      return stringListField("lines");
    }

    /** Returns why the content is not shown, or an empty string. */
    public String reasonForHidingContent() {
      return stringField("hidden", "");
    }

    /**
     * Returns a file attribute's value on the old side of the diff, or a dash if there is none. The
     * old side is either a published version of the file set or another member's copy.
     */
    public String oldValue(String attribute) {
      return field("before").path(attribute).asText("-");
    }

    /** Returns a file attribute's value on this host, or a dash if there is none. */
    public String newValue(String attribute) {
      return field("after").path(attribute).asText("-");
    }
  }
}
