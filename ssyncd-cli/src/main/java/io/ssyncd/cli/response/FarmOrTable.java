package io.ssyncd.cli.response;

/** A part of a response that refers to one Pound farm, stick table, xt_recent table or map. */
public interface FarmOrTable {
  /** Returns the record kind, such as {@code http}. */
  String kind();

  /** Returns the name of the farm, table or map. */
  String scope();

  /**
   * Returns the record kind followed by the name of the farm, table or map, such as "http shop".
   */
  default String label() {
    return kind() + " " + scope();
  }
}
