package io.ssyncd.daemon.files;

import com.github.difflib.DiffUtils;
import com.github.difflib.UnifiedDiffUtils;
import com.github.difflib.algorithm.Change;
import com.github.difflib.algorithm.DiffAlgorithmListener;
import com.github.difflib.patch.DeltaType;
import com.github.difflib.patch.Patch;
import com.google.common.collect.Lists;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;

/**
 * Compares two texts in the format of {@code diff -u}, with the new text's line number as the
 * header of a hunk. If a minimal diff is too costly, the differing region is shown as replaced.
 */
final class LineDiff {
  private static final int CONTEXT_LINES = 3;

  /** Myers's algorithm needs up to edits × edits nodes, and edits × lines comparisons. */
  private static final int MAX_EDITS = 1_500;

  private static final long MAX_COMPARISONS = 20_000_000;

  private LineDiff() {}

  /** Returns the lines of the diff, or an empty list if the texts are equal. */
  static List<String> diff(String beforeText, String afterText) {
    List<String> before = splitLines(beforeText);
    List<String> after = splitLines(afterText);
    Patch<String> patch;
    try {
      patch = DiffUtils.diff(before, after, new CostLimit(before.size() + after.size()));
    } catch (CancellationException tooCostly) {
      int head = commonPrefixLength(before, after);
      int tail =
          commonPrefixLength(
              Lists.reverse(before.subList(head, before.size())),
              Lists.reverse(after.subList(head, after.size())));
      Change all =
          new Change(DeltaType.CHANGE, head, before.size() - tail, head, after.size() - tail);
      patch = Patch.generate(before, after, List.of(all));
    }
    return UnifiedDiffUtils.generateUnifiedDiff("", "", before, patch, CONTEXT_LINES).stream()
        .skip(2) // The names of the files.
        .map(line -> line.startsWith("@@") ? shortenHeader(line) : line)
        .toList();
  }

  /** A hunk that empties the file starts at line 0 in the format of {@code diff}. */
  private static String shortenHeader(String header) {
    return "@@ line " + Math.max(1, Integer.parseInt(header.replaceFirst(".*\\+(\\d+).*", "$1")));
  }

  /** Marks a last line without a newline, so that it differs from the same line with one. */
  private static List<String> splitLines(String text) {
    List<String> lines = new ArrayList<>(text.lines().toList());
    if (!text.isEmpty() && !text.endsWith("\n")) {
      lines.set(lines.size() - 1, lines.get(lines.size() - 1) + " (no newline at the end)");
    }
    return lines;
  }

  private static int commonPrefixLength(List<String> one, List<String> other) {
    int length = 0;
    while (length < Math.min(one.size(), other.size())
        && one.get(length).equals(other.get(length))) {
      length++;
    }
    return length;
  }

  private record CostLimit(long lines) implements DiffAlgorithmListener {
    @Override
    public void diffStep(int edits, int maxEdits) {
      if (edits > MAX_EDITS || edits * lines > MAX_COMPARISONS) {
        throw new CancellationException();
      }
    }

    @Override
    public void diffStart() {}

    @Override
    public void diffEnd() {}
  }
}
