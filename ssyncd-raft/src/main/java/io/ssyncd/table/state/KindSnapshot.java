package io.ssyncd.table.state;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.table.TableView;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;

/** Stores only the records of one kind: {@code index i64 | scopes, as in a snapshot | CRC-32C}. */
public final class KindSnapshot {
  private KindSnapshot() {}

  /** Writes a result of {@link SessionTable#freeze}, and does not close the stream. */
  public static void write(TableView frozen, OutputStream target) throws IOException {
    CheckedOutputStream checked = new CheckedOutputStream(target, new CRC32C());
    DataOutputStream to =
        new DataOutputStream(new BufferedOutputStream(checked, SnapshotFormat.BUFFER_BYTES));
    List<Scope> scopes =
        frozen.counts().keySet().stream().filter(each -> !frozen.records(each).isEmpty()).toList();
    to.writeLong(frozen.appliedIndex());
    to.writeInt(scopes.size());
    for (Scope scope : scopes) {
      SnapshotWriter.writeRecordList((PackedRecordList) frozen.records(scope), to);
    }
    to.flush();
    to.writeInt((int) checked.getChecksum().getValue());
    to.flush();
  }

  public static TableView read(InputStream from, Kind kind) throws IOException {
    return new FrozenRecords(SnapshotReader.readRecordsOnly(from), kind);
  }
}
