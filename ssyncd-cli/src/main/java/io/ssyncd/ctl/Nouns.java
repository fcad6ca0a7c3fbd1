package io.ssyncd.ctl;

/**
 * The words that messages use for one record kind.
 *
 * @param scope the container of the records: "farm", "table" or "map"
 * @param records the plural name of the records
 * @param cleared the phrase that follows the count in the output of {@code ssyncdctl clear}
 */
record Nouns(String scope, String records, String cleared) {
  static Nouns of(String kind) {
    return switch (kind) {
      case KindWord.HTTP ->
          new Nouns("farm", "HTTP sessions", "sessions removed from this host's Pound");
      case KindWord.RECENT ->
          new Nouns("table", "recent entries", "entries removed from this host's kernel");
      case KindWord.NFT ->
          new Nouns("map", "nft elements", "elements removed from this host's kernel");
      default -> new Nouns("table", kind + " entries", "records removed from this host");
    };
  }

  /** Returns a phrase such as "all farms" or "all tables". */
  String all() {
    return "all " + scope + "s";
  }
}
