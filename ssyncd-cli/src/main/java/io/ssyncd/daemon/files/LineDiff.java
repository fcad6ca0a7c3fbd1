package io.ssyncd.daemon.files;

import java.util.ArrayList;
import java.util.List;

/**
 * Compares two texts line by line, in a format similar to {@code diff -u}. If the differing region
 * is very large, the whole region is shown as replaced, which bounds time and memory.
 */
final class LineDiff {
  private static final int CONTEXT_LINES = 3;
  private static final int MAX_LCS_CELLS = 1_000_000;

  private final List<String> before;
  private final List<String> after;
  private final List<String> lines = new ArrayList<>();

  /** For each element of {@link #lines}, whether the line is the same in both texts. */
  private final List<Boolean> unchanged = new ArrayList<>();

  private LineDiff(List<String> before, List<String> after) {
    this.before = before;
    this.after = after;
  }

  /** Returns the lines of the diff, or an empty list if the texts are equal. */
  static List<String> diff(String before, String after) {
    LineDiff diff = new LineDiff(splitLines(before), splitLines(after));
    diff.computeDiffLines();
    return diff.formatHunks();
  }

  /**
   * Splits the text into lines. A last line without a newline is marked, so that it differs from
   * the same line with a newline.
   */
  private static List<String> splitLines(String text) {
    List<String> lines = new ArrayList<>(text.lines().toList());
    if (!text.isEmpty() && !text.endsWith("\n")) {
      lines.set(lines.size() - 1, lines.get(lines.size() - 1) + " (no newline at the end)");
    }
    return lines;
  }

  private void computeDiffLines() {
    int head = 0;
    int least = Math.min(before.size(), after.size());
    while (head < least && before.get(head).equals(after.get(head))) {
      head++;
    }
    int tail = 0;
    while (tail < least - head
        && before.get(before.size() - 1 - tail).equals(after.get(after.size() - 1 - tail))) {
      tail++;
    }
    before.subList(0, head).forEach(line -> addDiffLine(' ', line));
    diffByLongestCommonSubsequence(
        before.subList(head, before.size() - tail), after.subList(head, after.size() - tail));
    before.subList(before.size() - tail, before.size()).forEach(line -> addDiffLine(' ', line));
  }

  /**
   * Compares the lines between the common prefix and the common suffix, using their longest common
   * subsequence.
   */
  private void diffByLongestCommonSubsequence(List<String> oldLines, List<String> newLines) {
    int i = 0;
    int k = 0;
    if ((long) (oldLines.size() + 1) * (newLines.size() + 1) <= MAX_LCS_CELLS) {
      int[][] common = longestCommonSubsequenceLengths(oldLines, newLines);
      while (i < oldLines.size() && k < newLines.size()) {
        if (oldLines.get(i).equals(newLines.get(k))) {
          addDiffLine(' ', oldLines.get(i++));
          k++;
        } else if (common[i + 1][k] >= common[i][k + 1]) {
          addDiffLine('-', oldLines.get(i++));
        } else {
          addDiffLine('+', newLines.get(k++));
        }
      }
    }
    oldLines.subList(i, oldLines.size()).forEach(line -> addDiffLine('-', line));
    newLines.subList(k, newLines.size()).forEach(line -> addDiffLine('+', line));
  }

  /**
   * Returns a table whose cell [i][k] is the length of the longest common subsequence of the
   * suffixes that start at i and k.
   */
  private static int[][] longestCommonSubsequenceLengths(
      List<String> oldLines, List<String> newLines) {
    int[][] common = new int[oldLines.size() + 1][newLines.size() + 1];
    for (int i = oldLines.size() - 1; i >= 0; i--) {
      for (int k = newLines.size() - 1; k >= 0; k--) {
        common[i][k] =
            oldLines.get(i).equals(newLines.get(k))
                ? common[i + 1][k + 1] + 1
                : Math.max(common[i + 1][k], common[i][k + 1]);
      }
    }
    return common;
  }

  private void addDiffLine(char sign, String line) {
    lines.add(sign + line);
    unchanged.add(sign == ' ');
  }

  /**
   * Returns the changed lines with their context. Each hunk starts with a header that gives its
   * line number.
   */
  private List<String> formatHunks() {
    boolean[] shown = new boolean[lines.size()];
    for (int i = 0; i < lines.size(); i++) {
      if (!unchanged.get(i)) {
        for (int k = Math.max(0, i - CONTEXT_LINES);
            k <= Math.min(lines.size() - 1, i + CONTEXT_LINES);
            k++) {
          shown[k] = true;
        }
      }
    }
    List<String> hunks = new ArrayList<>();
    int line = 1;
    for (int i = 0; i < lines.size(); i++) {
      if (shown[i]) {
        if (i == 0 || !shown[i - 1]) {
          hunks.add("@@ line " + line);
        }
        hunks.add(lines.get(i));
      }
      line += lines.get(i).charAt(0) == '-' ? 0 : 1;
    }
    return hunks;
  }
}
