package io.ssyncd.files.cluster;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.io.DataEncoder;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * The replicated state machine that holds the version history of every file set. It is identical on
 * all members, including witnesses. Any thread may read it.
 *
 * <p>Its Raft snapshot has the following layout, where {@code keep} is the number of versions to
 * retain:
 *
 * <pre>
 * snapshot: format u8 = 1 | n u8, set[n]
 * set:      name | keep u8 | dry run u8 | n u8, version[n]
 * version:  number i64 | base i64 | manifest[32] | author | note | atMs i64 | state u8 | reason
 * </pre>
 */
final class FileSetVersionTable implements StateMachine {
  /**
   * The maximum number of file sets in this table. It is twice the number that a configuration may
   * define, because a file set stays in the table after it is removed from the configuration.
   */
  static final int MAX_SETS = 2 * FileSet.MAX_SETS;

  private final Consumer<String> onSetChanged;
  private volatile LongSupplier restoredIndex = () -> 0;
  private volatile SortedMap<String, FileSetVersionHistory> sets = Collections.emptySortedMap();

  /**
   * @param onSetChanged called with the name of each file set whose versions change
   */
  FileSetVersionTable(Consumer<String> onSetChanged) {
    this.onSetChanged = onSetChanged;
  }

  /** Returns the version history of a file set, which is empty if no version was ever published. */
  FileSetVersionHistory historyOf(String set) {
    return sets.getOrDefault(set, FileSetVersionHistory.NONE)
        .withRestoredIndex(restoredIndex.getAsLong());
  }

  /** Tells {@link #historyOf} which versions come from a backup. */
  void setRestoredIndex(LongSupplier index) {
    restoredIndex = index;
  }

  SortedMap<String, FileSetVersionHistory> historiesByFileSet() {
    return sets;
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    return apply(index, 0, entry);
  }

  @Override
  public Outcome apply(long index, long atMs, byte[] entry) {
    FileSetLogEntry step;
    try {
      step = FileSetLogEntry.decode(entry);
    } catch (IOException e) {
      return Outcome.MALFORMED;
    }
    FileSetVersionHistory before =
        sets.getOrDefault(step.fileSetName(), FileSetVersionHistory.NONE);
    Outcome outcome = before.predictOutcomeOfApplying(step);
    if (outcome == Outcome.APPLIED) {
      if (!sets.containsKey(step.fileSetName()) && sets.size() >= MAX_SETS) {
        return Outcome.CONFLICT;
      }
      SortedMap<String, FileSetVersionHistory> next = new TreeMap<>(sets);
      next.put(step.fileSetName(), before.apply(step, index, atMs));
      sets = Collections.unmodifiableSortedMap(next);
      onSetChanged.accept(step.fileSetName());
    }
    return outcome;
  }

  @Override
  public long stateDigest() {
    byte[] snapshot = DataEncoder.encode(this::writeSnapshot);
    return new BigInteger(Hash.of(snapshot).bytes().toArray()).longValue();
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    SortedMap<String, FileSetVersionHistory> now = sets;
    DataOutputStream out = new DataOutputStream(to);
    out.writeByte(FileSetLogEntry.FORMAT);
    out.writeByte(now.size());
    for (SortedMap.Entry<String, FileSetVersionHistory> set : now.entrySet()) {
      out.writeUTF(set.getKey());
      out.writeByte(set.getValue().retentionLimit());
      out.writeBoolean(set.getValue().newestIsDryRun());
      out.writeByte(set.getValue().all().size());
      for (FileSetVersion version : set.getValue().all()) {
        out.writeLong(version.number());
        out.writeLong(version.base());
        out.write(version.manifest().bytes().toArray());
        out.writeUTF(version.author());
        out.writeUTF(version.note());
        out.writeLong(version.atMs());
        out.writeByte(version.state().ordinal() + 1);
        out.writeUTF(version.why() == null ? "" : version.why());
      }
    }
    out.flush();
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    DataInputStream in = new DataInputStream(from);
    int format = in.readUnsignedByte();
    if (format != FileSetLogEntry.FORMAT) {
      throw new IOException(
          "the Raft snapshot stores file sets in format "
              + format
              + ", but this release reads only format "
              + FileSetLogEntry.FORMAT);
    }
    SortedMap<String, FileSetVersionHistory> read = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      String name = in.readUTF();
      int keep = in.readUnsignedByte();
      boolean dryRun = in.readBoolean();
      List<FileSetVersion> versions = new ArrayList<>();
      for (int more = in.readUnsignedByte(); more > 0; more--) {
        versions.add(readVersion(in));
      }
      read.put(name, new FileSetVersionHistory(versions, keep, dryRun));
    }
    sets = Collections.unmodifiableSortedMap(read);
    read.keySet().forEach(onSetChanged);
  }

  private static FileSetVersion readVersion(DataInputStream in) throws IOException {
    long number = in.readLong();
    long base = in.readLong();
    Hash manifest = Hash.read(in);
    String author = in.readUTF();
    String note = in.readUTF();
    long atMs = in.readLong();
    FileSetVersion.RolloutState state = FileSetLogEntry.readState(in);
    String why = in.readUTF();
    return new FileSetVersion(
        number, base, manifest, author, note, atMs, state, why.isEmpty() ? null : why);
  }
}
