package io.ssyncd.directories.index;

import io.ssyncd.directories.RawPaths;
import java.io.IOException;
import java.util.zip.CRC32C;

/**
 * Protects the variables and the cursors with one checksum. A damaged counter would be reused, and
 * a damaged cursor would skip a peer's changes.
 *
 * <p>Earlier releases change these values without the checksum, but each of their starts adds a row
 * to the table gap. The checksum applies only while that table has the size at which it was stored.
 */
final class StateChecksum {
  private static final String CHECKSUM = "STATE_CHECKSUM";
  private static final String STARTS = "STATE_CHECKSUM_STARTS";

  private StateChecksum() {}

  static void store(Database db) {
    db.update(
        "INSERT OR REPLACE INTO variable VALUES(?, ?), (?, ?)",
        CHECKSUM,
        compute(db),
        STARTS,
        starts(db));
  }

  static void verify(Database db) {
    long starts = starts(db);
    if (starts > 0 && starts == stored(db, STARTS) && compute(db) != stored(db, CHECKSUM)) {
      throw new IndexException(new IOException("its counters do not match their checksum"));
    }
  }

  private static long stored(Database db, String name) {
    return db.number("SELECT value FROM variable WHERE name = ?", name);
  }

  private static long starts(Database db) {
    return db.number("SELECT count(*) FROM gap");
  }

  /** A sum does not depend on the order of the rows. */
  private static long compute(Database db) {
    return db
        .list(
            "SELECT name, value, 0 FROM variable WHERE name NOT IN (?, ?)"
                + " UNION ALL SELECT name, writer, cursor FROM peer",
            row -> {
              CRC32C crc = new CRC32C();
              crc.update(
                  RawPaths.bytes(
                      Database.raw(row, 1) + " " + row.getLong(2) + " " + row.getLong(3)));
              return crc.getValue();
            },
            CHECKSUM,
            STARTS)
        .stream()
        .mapToLong(Long::longValue)
        .sum();
  }
}
