package io.ssyncd.session;

/**
 * The immutable key of a replicated record of any kind. The key includes the farm, table or map of
 * the record.
 */
public sealed interface SessionKey permits HttpKey, RecentKey, OpaqueKey {
  /** Returns the farm, table or map that the record belongs to. */
  Scope scope();

  /**
   * Returns the record kind. Much cheaper than {@code scope().kind()}, which creates and validates
   * a {@link Scope}.
   */
  Kind kind();

  /** Returns the name of the farm, table or map, without the cost of creating a {@link Scope}. */
  String scopeName();

  /**
   * Returns whether the key identifies its Pound service by stable IDs (labels) instead of
   * positions in pound.cfg.
   */
  default boolean isLabelled() {
    return false;
  }

  /**
   * Compares keys of any kind, like {@code compareTo}: by kind, then by farm, table or map, then by
   * the rest of the key.
   */
  int order(SessionKey other);
}
