package io.ssyncd.table.state;

import io.ssyncd.session.Scope;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The record count and digest (checksum) of each scope (farm, table or map) at a mark: a log entry
 * that asks the members to compare their state. The values show which farm, table or map differs
 * between members. Each member computes its own values, and keeps them only for the newest mark
 * ({@link TableMark}). Snapshots do not include the values.
 *
 * @param index the log index at which the members compare their state
 * @param scopes the farms, tables and maps that held records at that index
 */
public record MarkedScopes(long index, SortedMap<Scope, Marked> scopes) {
  public MarkedScopes {
    scopes = Collections.unmodifiableSortedMap(new TreeMap<>(scopes));
  }

  /**
   * The record count and digest (checksum) of one farm, table or map at a mark: a log entry that
   * asks the members to compare their state.
   *
   * @param records the number of records
   * @param digest the digest of the records as 16 hexadecimal digits, see {@link TableDigest}
   */
  public record Marked(long records, String digest) {}
}
