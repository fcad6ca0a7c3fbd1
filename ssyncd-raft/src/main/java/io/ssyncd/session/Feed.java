package io.ssyncd.session;

/**
 * What is started and stopped as one: a farm ({@code http f1}), or all tables of a kind on this
 * host together ({@code recent *}).
 *
 * @param kind the kind of its records
 * @param name the farm's name; {@value #ALL_TABLES} for all of another kind
 */
public record Feed(Kind kind, String name) implements Comparable<Feed> {
  /** The name of the one feed that all tables of a kind share. */
  public static final String ALL_TABLES = "*";

  /** The kernel's tables. */
  public static final Feed RECENT = new Feed(Kind.RECENT, ALL_TABLES);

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

  /** The feed of a farm. */
  public static Feed farm(String name) {
    return new Feed(Kind.HTTP, name);
  }

  /** The feed that brings records of a scope. */
  public static Feed of(Scope scope) {
    return of(scope.kind(), scope.name());
  }

  /** The feed that brings a record. */
  public static Feed of(SessionKey key) {
    return of(key.kind(), key.scopeName());
  }

  private static Feed of(Kind kind, String scopeName) {
    return new Feed(kind, kind.isProxy() ? scopeName : ALL_TABLES);
  }

  /** Whether records of {@code scope} come through this feed. */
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
