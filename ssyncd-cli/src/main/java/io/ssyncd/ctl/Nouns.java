package io.ssyncd.ctl;

/**
 * What people call the records of a kind.
 *
 * @param scope what they are in
 * @param records all together
 * @param cleared what a clear took out of this host, behind a number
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

  /** {@code all tables}. */
  String all() {
    return "all " + scope + "s";
  }
}
