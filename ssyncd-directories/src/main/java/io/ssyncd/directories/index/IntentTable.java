package io.ssyncd.directories.index;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records changes to the tree before they are made. Without it, a scan after a crash would mistake
 * an installed file for a local write, and could undo a later deletion or edit on another member.
 */
public final class IntentTable {
  private final Database db;

  /** The ordinals are stored. */
  public enum Action {
    /** Renames a staged entry to the path. */
    PLACE,
    REMOVE,
    SET_ATTRIBUTES
  }

  /**
   * @param id the ID under which a displaced file is kept
   * @param staged the name of the staged entry; empty unless the action is PLACE
   * @param identity the identity of the staged entry
   * @param old what the path held on disk, or null if it was absent
   * @param reason why the displaced file is kept if nobody has changed it; null to discard it
   * @param time when the change began, in milliseconds since the epoch
   */
  public record Intent(
      long id,
      String path,
      Version version,
      Action action,
      String staged,
      long identity,
      @Nullable Content old,
      long oldIdentity,
      @Nullable Reason reason,
      long time) {}

  IntentTable(Database db) {
    this.db = db;
  }

  public void add(Intent intent) {
    db.update(
        "INSERT INTO intent VALUES(?, ?, ?, ?, ?, ?, ?, ?, coalesce(?, -1), ?)",
        intent.id(),
        intent.path(),
        intent.version(),
        intent.action(),
        intent.staged(),
        intent.identity(),
        intent.old(),
        intent.oldIdentity(),
        intent.reason(),
        intent.time());
  }

  public List<Intent> all() {
    return db.list(
        "SELECT * FROM intent ORDER BY rowid",
        row ->
            new Intent(
                row.getLong(1),
                Database.raw(row, 2),
                Database.version(row, 3),
                Action.values()[row.getInt(4)],
                Database.raw(row, 5),
                row.getLong(6),
                Database.content(row, 7),
                row.getLong(8),
                row.getInt(9) < 0 ? null : Reason.values()[row.getInt(9)],
                row.getLong(10)));
  }

  public void clear() {
    db.update("DELETE FROM intent");
  }
}
