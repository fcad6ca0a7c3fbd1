package io.ssyncd.directories.index;

import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.log.io.DataEncoder;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.DataOutput;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Records changes to the tree before they are made. Without it, a scan after a crash would mistake
 * an installed file for a local write, and could undo a later deletion or edit on another member.
 */
public final class IntentTable {
  private final Database db;

  /** The names are stored. */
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
   * @param reason why the displaced file is kept if it is unchanged; null to discard it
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

  /** Stores a batch in one row, which is cheaper than one row for each intent. */
  public void add(List<Intent> batch) {
    byte[] bytes =
        DataEncoder.encode(
            out -> {
              for (Intent intent : batch) {
                write(intent, out);
              }
            });
    db.update("INSERT INTO intent VALUES(?)", (Object) bytes);
  }

  private static void write(Intent intent, DataOutput out) throws IOException {
    out.writeLong(intent.id());
    out.writeUTF(intent.path());
    intent.version().writeTo(out);
    out.writeUTF(intent.action().name());
    out.writeUTF(intent.staged());
    out.writeLong(intent.identity());
    Content old = intent.old();
    out.writeBoolean(old != null);
    if (old != null) {
      old.writeTo(out);
    }
    out.writeLong(intent.oldIdentity());
    Reason reason = intent.reason();
    out.writeBoolean(reason != null);
    if (reason != null) {
      out.writeUTF(reason.name());
    }
    out.writeLong(intent.time());
  }

  public List<Intent> all() {
    return db.list("SELECT batch FROM intent ORDER BY rowid", row -> read(row.getBytes(1))).stream()
        .flatMap(List::stream)
        .toList();
  }

  private static List<Intent> read(byte[] batch) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(batch));
    List<Intent> intents = new ArrayList<>();
    while (in.available() > 0) {
      intents.add(
          new Intent(
              in.readLong(),
              in.readUTF(),
              Version.readFrom(in),
              Action.valueOf(in.readUTF()),
              in.readUTF(),
              in.readLong(),
              in.readBoolean() ? Content.readFrom(in) : null,
              in.readLong(),
              in.readBoolean() ? Reason.valueOf(in.readUTF()) : null,
              in.readLong()));
    }
    return intents;
  }

  public void clear() {
    db.update("DELETE FROM intent");
  }
}
