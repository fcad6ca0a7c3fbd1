package io.ssyncd.ctl.args;

import com.fasterxml.jackson.databind.node.ObjectNode;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/**
 * The {@code --kind} and {@code --scope} options, which limit a command to one record kind or to
 * one farm, table or map.
 */
public final class RecordFilterOptions {
  @Option(
      names = "--kind",
      paramLabel = "KIND",
      converter = RecordKindArgument.class,
      completionCandidates = RecordKindArgument.class,
      description = "Match only records of this kind: " + RecordKindArgument.DESCRIPTION)
  private @Nullable String kind;

  @Option(
      names = "--scope",
      paramLabel = "NAME",
      description = "Match only records of this farm, table or map, such as \"inet shop clients\".")
  private @Nullable String scope;

  public void addToRequest(ObjectNode request) {
    if (kind != null) {
      request.put("kind", kind);
    }
    if (scope != null) {
      request.put("scope", scope);
    }
  }
}
