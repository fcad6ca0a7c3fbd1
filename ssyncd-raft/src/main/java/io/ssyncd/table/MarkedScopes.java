package io.ssyncd.table;

import io.ssyncd.session.Scope;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The record count and digest of each farm, table and map at a digest checkpoint ({@link
 * TableMark}), which is a log index at which members compare their state. The values show where two
 * members differ. Each member computes them itself and keeps them only for the newest checkpoint.
 * Snapshots do not include them.
 *
 * @param index the log index of the checkpoint
 * @param scopes the farms, tables and maps that held records at that index
 */
public record MarkedScopes(long index, SortedMap<Scope, Marked> scopes) {
  public MarkedScopes {
    scopes = Collections.unmodifiableSortedMap(new TreeMap<>(scopes));
  }

  /**
   * The summary of one farm, table or map.
   *
   * @param records the number of records
   * @param digest the digest of the records as 16 hexadecimal digits, see {@link TableDigest}
   */
  public record Marked(long records, String digest) {}
}
