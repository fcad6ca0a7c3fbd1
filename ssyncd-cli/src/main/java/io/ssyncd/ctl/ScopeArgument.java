package io.ssyncd.ctl;

import io.ssyncd.daemon.control.Exit;
import java.util.List;
import java.util.Optional;

/**
 * Parses the command-line words that select one farm, xt_recent table or nftables map. Accepts
 * {@code FARM}, {@code TABLE}, {@code FAMILY TABLE MAP} and the legacy form {@code table TABLE}.
 */
final class ScopeArgument {
  static final String DESCRIPTION =
      "Limit the command to this farm, table or map. The legacy form \"recent table NAME\" also"
          + " works.";

  /** An nftables map is identified by three words: family, table and map name. */
  private static final int MAP_WORDS = 3;

  private ScopeArgument() {}

  static Optional<String> of(List<String> words, String what) throws ControlException {
    if (words.isEmpty()) {
      return Optional.empty();
    }
    if (what.equals(KindWord.NFT)) {
      return Optional.of(map(words));
    }
    boolean old = words.size() == 2 && words.get(0).equals("table") && !what.equals(KindWord.HTTP);
    if ((words.size() > 1 && !old)
        || what.equals(KindWord.OrAll.ALL)
        || what.equals(KindWord.OrMode.MODE)) {
      throw new ControlException(
          Exit.USAGE,
          "usage",
          "Unexpected arguments after "
              + what
              + ": "
              + String.join(" ", words)
              + ". Give one record kind and at most one farm or table.");
    }
    return Optional.of(words.get(words.size() - 1));
  }

  /** Accepts {@code FAMILY TABLE MAP} as three arguments or as one quoted argument. */
  private static String map(List<String> words) throws ControlException {
    String name = String.join(" ", words);
    if (name.split(" ", -1).length != MAP_WORDS) {
      throw new ControlException(
          Exit.USAGE,
          "usage",
          "Name an nftables map as FAMILY TABLE MAP, such as: inet shop clients");
    }
    return name;
  }
}
