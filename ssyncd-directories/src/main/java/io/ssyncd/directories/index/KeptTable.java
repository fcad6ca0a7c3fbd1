package io.ssyncd.directories.index;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.merge.Content;
import java.io.IOException;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Lists the files in the trash and the losers of conflicts. The reason 0 is a conflict. */
public final class KeptTable {
  private static final String SELECT = "SELECT id, path, reason, time, content FROM kept ";

  /**
   * Selects the trash, except the renamed files that a pending offer still needs. A file's type and
   * hash are the first 35 bytes of its content, which follows the first byte of a version.
   */
  private static final String DISPOSABLE =
      "reason <> 0 AND NOT (reason = "
          + Reason.MOVED.ordinal()
          + " AND substr(content, 1, 35) IN (SELECT substr(version, 2, 35) FROM pending))";

  private final Database db;
  private final Variables variables;

  /**
   * @param time when the file was kept, in milliseconds since the epoch
   */
  public record Kept(long id, String path, Reason reason, long time, Content content) {}

  public record Summary(long conflicts, long trashFiles, long trashBytes) {}

  KeptTable(Database db, Variables variables) {
    this.variables = variables;
    this.db = db;
  }

  private static Kept read(ResultSet row) throws SQLException, IOException {
    return new Kept(
        row.getLong(1),
        Database.raw(row, 2),
        Reason.values()[row.getInt(3)],
        row.getLong(4),
        Objects.requireNonNull(Database.content(row, 5)));
  }

  public void put(Kept kept) {
    remove(kept.id());
    count(kept, 1);
    db.update(
        "INSERT INTO kept VALUES(?, ?, ?, ?, ?, ?)",
        kept.id(),
        kept.path(),
        kept.reason(),
        kept.time(),
        kept.content().shortHash(),
        kept.content());
  }

  public @Nullable Kept get(long id) {
    return db.find(SELECT + "WHERE id = ?", KeptTable::read, id);
  }

  public void remove(long id) {
    Kept kept = get(id);
    if (kept != null) {
      count(kept, -1);
      db.update("DELETE FROM kept WHERE id = ?", id);
    }
  }

  private void count(Kept kept, int sign) {
    if (kept.reason() == Reason.CONFLICT) {
      variables.add(Variable.CONFLICTS, sign);
    } else {
      variables.add(Variable.TRASH_FILES, sign);
      variables.add(Variable.TRASH_BYTES, sign * kept.content().size());
    }
  }

  public boolean isEmpty() {
    return variables.get(Variable.CONFLICTS) + variables.get(Variable.TRASH_FILES) == 0;
  }

  /** Returns a few files that have the same data. */
  public List<Kept> withData(Content content, int limit) {
    return db
        .list(
            SELECT + "WHERE hash = ? ORDER BY id DESC LIMIT ?",
            KeptTable::read,
            content.shortHash(),
            limit)
        .stream()
        .filter(each -> each.content().hasSameData(content))
        .toList();
  }

  /** Returns the files that follow a position in the order of path and ID, up to a path. */
  public List<Kept> page(String afterPath, long afterId, String beforePath, int limit) {
    return db.list(
        SELECT + "WHERE (path, id) > (?, ?) AND path < ? ORDER BY path, id LIMIT ?",
        KeptTable::read,
        afterPath,
        afterId,
        beforePath,
        limit);
  }

  /** Returns some of the {@link #DISPOSABLE} files that were kept before a time. */
  public List<Kept> trashBefore(long time, int limit) {
    return db.list(
        SELECT + "WHERE " + DISPOSABLE + " AND time < ? LIMIT ?", KeptTable::read, time, limit);
  }

  /** Returns when the oldest file in the trash was kept, or {@code Long.MAX_VALUE}. */
  public long oldestTrashTime() {
    return db.number("SELECT coalesce(min(time), ?) FROM kept WHERE reason <> 0", Long.MAX_VALUE);
  }

  /**
   * Returns a page of the {@link #DISPOSABLE} files, oldest first.
   *
   * @param repeated true for the files whose path has a newer one in the trash, and false for the
   *     others
   */
  public List<Kept> trashAfter(@Nullable Kept after, boolean repeated, int limit) {
    return db.list(
        SELECT
            + "WHERE "
            + DISPOSABLE
            + " AND (time, id) > (?, ?) AND ? = EXISTS(SELECT 1 FROM kept newer"
            + " INDEXED BY kept_path WHERE newer.path = kept.path AND newer.reason <> 0 AND"
            + " (newer.time, newer.id) > (kept.time, kept.id)) ORDER BY time, id LIMIT ?",
        KeptTable::read,
        after == null ? Long.MIN_VALUE : after.time(),
        after == null ? 0 : after.id(),
        repeated,
        limit);
  }

  public List<Kept> after(long id, boolean trashToo, int limit) {
    return db.list(
        SELECT + "WHERE id > ?" + (trashToo ? "" : " AND reason = 0") + " ORDER BY id LIMIT ?",
        KeptTable::read,
        id,
        limit);
  }

  public Summary summarize() {
    return new Summary(
        variables.get(Variable.CONFLICTS),
        variables.get(Variable.TRASH_FILES),
        variables.get(Variable.TRASH_BYTES));
  }
}
