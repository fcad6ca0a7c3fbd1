package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * How a set stands on one member, by its own word. The answer to {@link Question.Kind#STATES} has
 * all of its sets:
 *
 * <pre>
 * answer:   n u8, each: set | live i64 | whole u8 | digest | read | readMs i64
 *           | prepared progress | reloaded progress | setup | text
 *           then, for each set in the same order: displaced | withheld
 * digest, read: 0 u8, or 1 u8 and hash[32]
 * progress: version i64 | state u8 | done i32 | why
 * </pre>
 *
 * <p>Release 1.0.0 neither sends nor reads the part after the last set.
 *
 * @param live the version that is live there; 0 for none
 * @param whole whether the last reading found what that version says
 * @param digest what it found; null before the first
 * @param read the manifest that the last full reading found, which is kept for others to look at
 * @param readMs when that was, by the member's clock; 0 for never
 * @param prepared the newest version that it was to write and check
 * @param reloaded the newest one that its service was to read
 * @param setup what its configuration says of the set
 * @param text what keeps it from being as the cluster is; empty for nothing
 * @param displaced its preserved copies that are neither in a version nor dismissed
 * @param withheld the files that it leaves out of its versions, in words; empty if there are none
 */
record MemberState(
    long live,
    boolean whole,
    @Nullable Hash digest,
    @Nullable Hash read,
    long readMs,
    Progress prepared,
    Progress reloaded,
    Setup setup,
    String text,
    DisplacedReport displaced,
    String withheld) {

  /** How {@link #text} begins for unpublished edits, also in release 1.0.0. */
  static final String UNPUBLISHED = "edits of this host are not published";

  /** How {@link #text} begins for withheld files. */
  static final String WITHHELD = "not replicated: ";

  /**
   * Returns whether {@link #text} names something that keeps the member from applying a version.
   * Unpublished edits and withheld files do not.
   */
  boolean isBlocked() {
    return !text.isEmpty() && !text.startsWith(UNPUBLISHED) && !text.startsWith(WITHHELD);
  }

  private MemberState with(DisplacedReport report, String withheldFiles) {
    return new MemberState(
        live, whole, digest, read, readMs, prepared, reloaded, setup, text, report, withheldFiles);
  }

  static byte[] encode(SortedMap<String, MemberState> sets) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeByte(sets.size());
      for (SortedMap.Entry<String, MemberState> each : sets.entrySet()) {
        out.writeUTF(each.getKey());
        each.getValue().write(out);
      }
      for (MemberState each : sets.values()) {
        each.displaced.write(out);
        out.writeUTF(each.withheld);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e); // memory does not fail, and text was cut
    }
    return bytes.toByteArray();
  }

  static SortedMap<String, MemberState> decode(byte[] answer) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(answer));
    SortedMap<String, MemberState> sets = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      sets.put(in.readUTF(), read(in));
    }
    if (in.available() > 0) {
      for (SortedMap.Entry<String, MemberState> each : sets.entrySet()) {
        each.setValue(each.getValue().with(DisplacedReport.read(in), in.readUTF()));
      }
    }
    return sets;
  }

  private void write(DataOutputStream out) throws IOException {
    out.writeLong(live);
    out.writeBoolean(whole);
    writeHash(out, digest);
    writeHash(out, read);
    out.writeLong(readMs);
    prepared.write(out);
    reloaded.write(out);
    setup.write(out);
    out.writeUTF(text);
  }

  private static MemberState read(DataInputStream in) throws IOException {
    return new MemberState(
        in.readLong(),
        in.readBoolean(),
        in.readBoolean() ? Step.hash(in) : null,
        in.readBoolean() ? Step.hash(in) : null,
        in.readLong(),
        Progress.read(in),
        Progress.read(in),
        Setup.read(in),
        in.readUTF(),
        DisplacedReport.NONE,
        "");
  }

  private static void writeHash(DataOutputStream out, @Nullable Hash hash) throws IOException {
    out.writeBoolean(hash != null);
    if (hash != null) {
      out.write(hash.bytes().toArray());
    }
  }
}
