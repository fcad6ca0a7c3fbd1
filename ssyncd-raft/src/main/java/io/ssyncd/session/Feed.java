package io.ssyncd.session;

/**
 * A feed is a group of records whose replication is started and stopped together. It is either one
 * Pound farm ({@code http f1}), or all tables or maps of one record kind ({@code recent *}).
 *
 * @param kind the record kind
 * @param name the farm's name, or {@value #ALL_TABLES} for any other record kind
 */
public record Feed(Kind kind, String name) implements Comparable<Feed> {
  /** The wildcard name that selects all xt_recent tables or all nftables maps. */
  public static final String ALL_TABLES = "*";

  /** All xt_recent tables, whose replication is started and stopped together. */
  public static final Feed RECENT = new Feed(Kind.RECENT, ALL_TABLES);

  /** All records of a program that embeds this library. */
  public static final Feed CUSTOM = new Feed(Kind.CUSTOM, ALL_TABLES);

  public Feed {
    if (kind.isProxy()) {
      Scope unused = new Scope(kind, name);
    } else if (!name.equals(ALL_TABLES)) {
      throw new IllegalArgumentException(
          "records of kind "
              + kind.word()
              + " cannot be selected by table or map name; use \"*\" for all of them instead of "
              + name);
    }
  }

  /** Returns the feed that consists of the named Pound farm. */
  public static Feed farm(String name) {
    return new Feed(Kind.HTTP, name);
  }

  /**
   * Returns the feed that contains the given farm, table or map. Each Pound farm is its own feed,
   * and all tables or maps of one record kind share a feed.
   */
  public static Feed of(Scope scope) {
    return of(scope.kind(), scope.name());
  }

  /**
   * Returns the feed of the record with this key: its Pound farm, or else all tables or maps of its
   * record kind.
   */
  public static Feed of(SessionKey key) {
    return of(key.kind(), key.scopeName());
  }

  private static Feed of(Kind kind, String scopeName) {
    return new Feed(kind, kind.isProxy() ? scopeName : ALL_TABLES);
  }

  /**
   * Returns whether the given farm, table or map belongs to this feed, so that its replication
   * starts and stops with the feed's.
   */
  public boolean covers(Scope scope) {
    return scope.kind() == kind && (!kind.isProxy() || scope.name().equals(name));
  }

  @Override
  public int compareTo(Feed other) {
    int byKind = kind.compareTo(other.kind);
    return byKind != 0 ? byKind : name.compareTo(other.name);
  }

  @Override
  public String toString() {
    return kind.word() + " " + name;
  }
}
