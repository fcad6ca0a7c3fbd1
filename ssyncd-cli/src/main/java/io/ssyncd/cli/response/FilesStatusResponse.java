package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code files status}. */
public final class FilesStatusResponse extends JsonView {

  public FilesStatusResponse(JsonNode json) {
    super(json);
  }

  public List<FileSetStatus> sets() {
    return listOf(field("sets"), FileSetStatus::new);
  }

  /** The state of one file set on all members. */
  public static final class FileSetStatus extends JsonView {
    private static final String CURRENT = "current";
    private static final String COMING = "coming";

    FileSetStatus(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public String path() {
      return string("path");
    }

    public boolean equal() {
      return field("equal").asBoolean();
    }

    public boolean hasCurrent() {
      return field(CURRENT).isObject();
    }

    public FileSetVersionView current() {
      return new FileSetVersionView(field(CURRENT));
    }

    public boolean hasComing() {
      return field(COMING).isObject();
    }

    /** Returns the version that is being published. */
    public FileSetVersionView coming() {
      return new FileSetVersionView(field(COMING));
    }

    public List<MemberFiles> members() {
      return listOf(field("members"), MemberFiles::new);
    }
  }

  /** The files of one file set on one member. */
  public static final class MemberFiles extends JsonView {

    MemberFiles(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public boolean reachable() {
      return field("reachable").asBoolean();
    }

    public boolean equal() {
      return field("equal").asBoolean();
    }

    /** Returns the version number, or 0 if the member has no version. */
    public long number() {
      return field("number").asLong();
    }

    public String digest() {
      return string("digest", "-");
    }

    public String readAt() {
      return timestamp("readAt");
    }

    /** Returns the problem that the member reports, or an empty string. */
    public String text() {
      return string("text");
    }
  }
}
