package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.ResponseJson.Inline;
import io.ssyncd.cli.response.ResponseJson.OmitIfDefault;
import java.util.List;
import java.util.Optional;

/**
 * The response to {@code files diff}.
 *
 * @param against the member or the version with which the local files were compared; empty if no
 *     version has been published
 * @param more the number of differing files that are not listed
 * @param withheld describes the local files that belong to the file set but cannot be replicated
 */
public record FilesDiffResponse(
    int version,
    String set,
    String against,
    String result,
    long more,
    @OmitIfDefault Optional<String> withheld,
    List<FileDiff> files) {

  /**
   * One file that differs.
   *
   * @param what the attributes that differ, such as {@code content} or {@code mode}
   * @param before the attributes in the baseline. They stay JSON, because a newer daemon may name
   *     an unknown attribute in {@code what}.
   * @param after the attributes on this host
   */
  public record FileDiff(
      String path,
      String change,
      List<String> what,
      JsonNode before,
      JsonNode after,
      @Inline ContentDiff content) {}

  /**
   * The differing lines of a file, or the reason why they are hidden. Both are absent if the
   * contents are equal.
   */
  public record ContentDiff(
      @OmitIfDefault Optional<List<String>> lines, @OmitIfDefault String hidden) {

    public static ContentDiff hiddenBecause(String reason) {
      return new ContentDiff(Optional.empty(), reason);
    }
  }
}
