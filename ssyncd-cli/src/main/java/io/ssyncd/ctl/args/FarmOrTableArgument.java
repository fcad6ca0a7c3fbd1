package io.ssyncd.ctl.args;

import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.daemon.control.api.ExitCode;
import java.util.List;
import java.util.Optional;

/**
 * Parses the command-line words that select one farm, xt_recent table or nftables map. Accepts
 * {@code FARM}, {@code TABLE}, {@code FAMILY TABLE MAP} and the legacy form {@code table TABLE}.
 */
public final class FarmOrTableArgument {
  public static final String DESCRIPTION =
      "Limit the command to this farm, table, map or backend. The legacy form \"recent table NAME\""
          + " also works.";

  /** An nftables map is identified by three words: family, table and map name. */
  private static final int MAP_WORDS = 3;

  private FarmOrTableArgument() {}

  public static Optional<String> parseFarmTableOrMapName(List<String> words, String kind)
      throws ControlException {
    if (words.isEmpty()) {
      return Optional.empty();
    }
    if (kind.equals(RecordKindArgument.NFT)) {
      return Optional.of(parseNftablesMapName(words));
    }
    boolean legacyForm =
        words.size() == 2 && words.get(0).equals("table") && !kind.equals(RecordKindArgument.HTTP);
    if ((words.size() > 1 && !legacyForm)
        || kind.equals(RecordKindArgument.RecordKindFilterArgument.ALL)
        || kind.equals(RecordKindArgument.ShowCommandArgument.MODE)) {
      throw new ControlException(
          ExitCode.USAGE,
          "usage",
          "Unexpected arguments after "
              + kind
              + ": "
              + String.join(" ", words)
              + ". Give one record kind and at most one farm or table.");
    }
    return Optional.of(words.get(words.size() - 1));
  }

  /** Accepts {@code FAMILY TABLE MAP} as three arguments or as one quoted argument. */
  private static String parseNftablesMapName(List<String> words) throws ControlException {
    String name = String.join(" ", words);
    if (name.split(" ", -1).length != MAP_WORDS) {
      throw new ControlException(
          ExitCode.USAGE,
          "usage",
          "Name an nftables map as FAMILY TABLE MAP, such as: inet shop clients");
    }
    return name;
  }
}
