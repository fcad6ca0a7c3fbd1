package io.ssyncd.directories.index;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.merge.Content;
import java.util.List;

/**
 * The hashes of the files that each path has held before, by which a restored backup is recognized.
 * Release 1.3.0 ignores this table.
 */
public final class EarlierTable {
  private static final int MAX_PER_PATH = 32;

  /** A path that has held the same data more often alternates routinely, as a flag file does. */
  private static final int MAX_TIMES = 2;

  private static final int PAGE = 2000;

  private final Database db;

  /** Creates the table if necessary. It then starts with the replaced files in the trash. */
  EarlierTable(Database db, KeptTable kept) {
    this.db = db;
    if (db.number("SELECT 1 FROM sqlite_schema WHERE name = 'earlier'") != 0) {
      return;
    }
    db.update(
        "CREATE TABLE earlier(path INT, data INT, size INT, time INT, times INT,"
            + " PRIMARY KEY(path, data)) WITHOUT ROWID");
    for (List<Kept> page = kept.after(0, /* trashToo= */ true, PAGE);
        !page.isEmpty();
        page = kept.after(page.get(page.size() - 1).id(), /* trashToo= */ true, PAGE)) {
      page.stream()
          .filter(each -> each.reason() == Reason.REPLACED)
          .forEach(each -> add(each.path(), each.content(), each.time()));
    }
  }

  /** Remembers a replaced file. An empty one is no sign of a backup, so it is left out. */
  void add(String path, Content replaced, long timeMs) {
    if (!replaced.isFile() || replaced.size() == 0) {
      return;
    }
    db.update(
        "INSERT INTO earlier VALUES(?1, ?2, ?3, ?4, 1)"
            + " ON CONFLICT DO UPDATE SET time = max(time, ?4), times = times + 1",
        key(path),
        replaced.shortHash(),
        replaced.size(),
        timeMs);
    db.update(
        "DELETE FROM earlier WHERE path = ?1 AND time <"
            + " (SELECT time FROM earlier WHERE path = ?1 ORDER BY time DESC LIMIT 1 OFFSET ?2)",
        key(path),
        MAX_PER_PATH - 1);
  }

  public boolean contains(String path, Content content) {
    return content.isFile()
        && db.number(
                "SELECT 1 FROM earlier WHERE path = ? AND data = ? AND times <= ?",
                key(path),
                content.shortHash(),
                MAX_TIMES)
            != 0;
  }

  /** Returns false if a file of this size need not be hashed for {@link #contains}. */
  public boolean containsSize(String path, long size) {
    return db.number("SELECT 1 FROM earlier WHERE path = ? AND size = ? LIMIT 1", key(path), size)
        != 0;
  }

  void remove(String path) {
    db.update("DELETE FROM earlier WHERE path = ?", key(path));
  }

  private static long key(String path) {
    long hash = 0;
    for (int i = 0; i < path.length(); i++) {
      hash = EntryStat.mix(hash, path.charAt(i));
    }
    return hash;
  }
}
