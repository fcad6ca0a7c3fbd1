package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code files status}. */
public final class FilesStatusResponse extends JsonView {

  public FilesStatusResponse(JsonNode json) {
    super(json);
  }

  public List<FileSetStatusView> fileSets() {
    return mapArrayElements(field("sets"), FileSetStatusView::new);
  }

  /** The state of one file set on all members. */
  public static final class FileSetStatusView extends JsonView {
    private static final String CURRENT = "current";
    private static final String PENDING_VERSION = "coming";

    FileSetStatusView(JsonNode json) {
      super(json);
    }

    public String name() {
      return stringField("name");
    }

    public String directoryPath() {
      return stringField("path");
    }

    public boolean areFilesEqualOnAllMembers() {
      return field("equal").asBoolean();
    }

    public boolean hasCurrentVersion() {
      return field(CURRENT).isObject();
    }

    public FileSetVersionView currentVersion() {
      return new FileSetVersionView(field(CURRENT));
    }

    public boolean hasVersionBeingRolledOut() {
      return field(PENDING_VERSION).isObject();
    }

    public FileSetVersionView versionBeingRolledOut() {
      return new FileSetVersionView(field(PENDING_VERSION));
    }

    public List<MemberFileSetView> members() {
      return mapArrayElements(field("members"), MemberFileSetView::new);
    }
  }

  /** The files of one file set on one member. */
  public static final class MemberFileSetView extends JsonView {

    MemberFileSetView(JsonNode json) {
      super(json);
    }

    public String memberName() {
      return stringField("name");
    }

    public boolean reachable() {
      return field("reachable").asBoolean();
    }

    public boolean matchesCurrentVersion() {
      return field("equal").asBoolean();
    }

    /** Returns the version number, or 0 if the member has no version. */
    public long versionNumber() {
      return field("number").asLong();
    }

    public String digestOfLocalFiles() {
      return stringField("digest", "-");
    }

    public String lastScannedAt() {
      return timestampField("readAt");
    }

    /**
     * Returns the member's description of its problem with this file set, or an empty string if
     * there is no problem.
     */
    public String problem() {
      return stringField("text");
    }
  }
}
