package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced;
import io.ssyncd.files.UndoneChanges;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The undismissed copies of one set on one member, as it reports them: count i32 | n u8, each:
 * text.
 *
 * @param count the number of copies
 * @param newest one line for each of the newest copies, with the file, the reason and the copy
 */
record DisplacedReport(int count, List<String> newest) {
  static final DisplacedReport NONE = new DisplacedReport(0, List.of());

  /** The most copies that are named. */
  static final int MAX_NAMED = 20;

  /** Keeps the reports of 32 sets within one response. The first line may exceed it. */
  private static final int MAX_BYTES = 4_000;

  private static final int MAX_LINE_CHARS = 2_500;

  DisplacedReport {
    newest = List.copyOf(newest);
  }

  /** Summarises the copies of the set in {@code root}, which are given oldest first. */
  static DisplacedReport of(Path root, List<Displaced> copies) {
    List<String> lines = new ArrayList<>();
    int bytes = 0;
    for (int at = copies.size() - 1; at >= 0 && lines.size() < MAX_NAMED; at--) {
      String line = printable(describe(root, copies.get(at)));
      bytes += line.getBytes(StandardCharsets.UTF_8).length;
      if (bytes > MAX_BYTES && !lines.isEmpty()) {
        break;
      }
      lines.add(line);
    }
    return new DisplacedReport(copies.size(), lines);
  }

  private static String describe(Path root, Displaced each) {
    if (each.hasCopy()) {
      return "the edit of "
          + each.path()
          + " was overwritten because "
          + each.reason()
          + ". The conflict copy is "
          + root
          + "/"
          + each.copy();
    }
    String change =
        each.undone().equals(UndoneChanges.DELETED)
            ? "the deletion of " + each.path()
            : "the change of " + each.path() + " to " + each.undone();
    return change
        + " was undone because "
        + each.reason()
        + ". Repeat the change if you still need it";
  }

  private static String printable(String text) {
    return text.substring(0, Math.min(text.length(), MAX_LINE_CHARS))
        .replaceAll("[\\p{Cc}\\p{Cf}]", "?");
  }

  void write(DataOutputStream out) throws IOException {
    out.writeInt(count);
    out.writeByte(newest.size());
    for (String line : newest) {
      out.writeUTF(line);
    }
  }

  static DisplacedReport read(DataInputStream in) throws IOException {
    int count = in.readInt();
    List<String> lines = new ArrayList<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      lines.add(printable(in.readUTF()));
    }
    return new DisplacedReport(count, lines);
  }
}
