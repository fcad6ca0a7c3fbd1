package io.ssyncd.files.cluster;

import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.RevertedLocalChanges;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A member's report of its conflict copies (backups of overwritten local edits) for one file set.
 * It omits the copies that an operator has dismissed.
 *
 * <p>The wire format is {@code count} (i32), the number of descriptions (u8), and then each
 * description.
 *
 * @param count the number of copies
 * @param newestCopyDescriptions one line for each of the newest copies. A line gives the edited
 *     file, why it was overwritten, and the copy's path
 */
record ConflictCopyReport(int count, List<String> newestCopyDescriptions) {
  static final ConflictCopyReport NONE = new ConflictCopyReport(0, List.of());

  /** The maximum number of conflict copies that a report lists individually. */
  static final int MAX_LISTED_COPIES = 20;

  /**
   * The maximum total size of the descriptions in one report, chosen so that the reports of 32 file
   * sets fit into one response. The first description is included even if it is larger.
   */
  private static final int MAX_BYTES = 4_000;

  private static final int MAX_LINE_CHARS = 2_500;

  ConflictCopyReport {
    newestCopyDescriptions = List.copyOf(newestCopyDescriptions);
  }

  /**
   * Summarizes the conflict copies of the file set in {@code root}. The list must be ordered oldest
   * first.
   */
  static ConflictCopyReport summarize(Path root, List<OverwrittenLocalEdit> copies) {
    List<String> lines = new ArrayList<>();
    int bytes = 0;
    for (int at = copies.size() - 1; at >= 0 && lines.size() < MAX_LISTED_COPIES; at--) {
      String line =
          truncateAndReplaceControlCharacters(describeOverwrittenEdit(root, copies.get(at)));
      bytes += line.getBytes(StandardCharsets.UTF_8).length;
      if (bytes > MAX_BYTES && !lines.isEmpty()) {
        break;
      }
      lines.add(line);
    }
    return new ConflictCopyReport(copies.size(), lines);
  }

  private static String describeOverwrittenEdit(Path root, OverwrittenLocalEdit edit) {
    if (edit.hasConflictCopy()) {
      return "the edit of "
          + edit.path()
          + " was overwritten because "
          + edit.describeWhyOverwritten()
          + ". The conflict copy is "
          + root
          + "/"
          + edit.conflictCopyPath();
    }
    String change =
        edit.undoneOwnerAndMode().equals(RevertedLocalChanges.DELETED)
            ? "the deletion of " + edit.path()
            : "the change of " + edit.path() + " to " + edit.undoneOwnerAndMode();
    return change
        + " was undone because "
        + edit.describeWhyOverwritten()
        + ". Repeat the change if you still need it";
  }

  private static String truncateAndReplaceControlCharacters(String text) {
    return text.substring(0, Math.min(text.length(), MAX_LINE_CHARS))
        .replaceAll("[\\p{Cc}\\p{Cf}]", "?");
  }

  void write(DataOutputStream out) throws IOException {
    out.writeInt(count);
    out.writeByte(newestCopyDescriptions.size());
    for (String line : newestCopyDescriptions) {
      out.writeUTF(line);
    }
  }

  static ConflictCopyReport read(DataInputStream in) throws IOException {
    int count = in.readInt();
    List<String> lines = new ArrayList<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      lines.add(truncateAndReplaceControlCharacters(in.readUTF()));
    }
    return new ConflictCopyReport(count, lines);
  }
}
