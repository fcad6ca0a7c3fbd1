package io.ssyncd.table;

import io.ssyncd.session.Scope;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The record count and digest (checksum) of each farm, table and map at one log index. Members
 * compare these values to find out which farm, table or map differs between them. Each member
 * computes its own values, and keeps only those of the newest comparison ({@link TableMark}).
 * Snapshots do not include the values.
 *
 * @param index the log index at which the members compare their state
 * @param scopes the farms, tables and maps that held records at that index
 */
public record MarkedScopes(long index, SortedMap<Scope, Marked> scopes) {
  public MarkedScopes {
    scopes = Collections.unmodifiableSortedMap(new TreeMap<>(scopes));
  }

  /**
   * The record count and digest (checksum) of one farm, table or map, at a log index at which the
   * members compare their state.
   *
   * @param records the number of records
   * @param digest the digest of the records as 16 hexadecimal digits, see {@link TableDigest}
   */
  public record Marked(long records, String digest) {}
}
