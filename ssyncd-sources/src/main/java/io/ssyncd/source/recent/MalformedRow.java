package io.ssyncd.source.recent;

/**
 * Describes a row of an xt_recent table that could not be parsed.
 *
 * @param line the 1-based line number
 * @param offset the 0-based byte offset of the error in the table's text
 */
public record MalformedRow(String table, long line, long offset, String problem) {
  @Override
  public String toString() {
    return "table " + table + ", line " + line + ", byte " + offset + ": " + problem;
  }
}
