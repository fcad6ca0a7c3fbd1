package io.ssyncd.ctl.args;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.client.CliContext;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/**
 * The arguments of {@code ssyncdctl start} and {@code stop} that select what to replicate: {@code
 * http FARM} for one Pound farm, or just a record kind such as {@code recent} or {@code nft}.
 */
public final class RecordKindAndFarmArguments {
  @Spec(Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Parameters(
      index = "0",
      paramLabel = "KIND",
      converter = RecordKindArgument.class,
      completionCandidates = RecordKindArgument.class,
      description = "The record kind: " + RecordKindArgument.DESCRIPTION)
  private String kind = RecordKindArgument.HTTP;

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "FARM",
      description =
          "The name of the farm. Required after http. After nft it is ignored, and the command"
              + " applies to all maps.")
  private @Nullable String farm;

  public String recordKind() {
    return kind;
  }

  public boolean isPoundFarm() {
    return kind.equals(RecordKindArgument.HTTP);
  }

  /** Returns the selection as a phrase for messages, such as "farm shop" or "all tables". */
  @Override
  public String toString() {
    RecordKindLabels nouns = RecordKindLabels.forRecordKind(kind);
    return !isPoundFarm() ? nouns.allFarmsOrTablesLabel() : nouns.containerNoun() + " " + farm;
  }

  public ObjectNode buildRequest(String commandName) {
    // Zevenet's scripts name a farm after nft, but run "stop nft" only for the last farm.
    if (isPoundFarm() != (farm != null) && !kind.equals(RecordKindArgument.NFT)) {
      throw new ParameterException(
          Objects.requireNonNull(spec).commandLine(),
          isPoundFarm()
              ? commandName + " http requires the name of a farm"
              : commandName
                  + " "
                  + kind
                  + " applies to "
                  + RecordKindLabels.forRecordKind(kind).allFarmsOrTablesLabel()
                  + " and takes no name");
    }
    if (farm != null && !isPoundFarm() && commandName.equals("stop")) {
      Objects.requireNonNull(spec)
          .commandLine()
          .getErr()
          .println("ssyncdctl: stop nft ignores the name, and stops replicating all maps.");
    }
    ObjectNode request = CliContext.newRequest(commandName).put("kind", kind);
    return isPoundFarm() ? request.put("scope", farm) : request;
  }
}
