package io.ssyncd.cli.response;

import java.util.List;
import java.util.Optional;

/**
 * The response to {@code files dismiss}, which clears the warning about conflict copies. A conflict
 * copy is a locally edited file that ssyncd saved before overwriting it with a published version.
 */
public record FilesDismissResponse(String set, List<MemberDismissResult> members) {

  /** The outcome on one member that has conflict copies. */
  public record MemberDismissResult(String name, int copies, Optional<String> error) {}
}
