package io.ssyncd.ctl.terminal;

import io.ssyncd.cli.TerminalEscaper;

/** Wraps text into lines of at most {@link ColumnFormatter#MAX_LINE_WIDTH} columns. */
public final class WordWrapper {
  private WordWrapper() {}

  /** Wraps text, and indents all lines but the first. */
  public static String paragraph(String text) {
    return wrap("", "  ", text);
  }

  public static String wrap(String firstPrefix, String continuationPrefix, String text) {
    StringBuilder out = new StringBuilder();
    StringBuilder line = new StringBuilder(firstPrefix);
    boolean lineHasWords = false;
    for (String word : TerminalEscaper.escape(text).strip().split(" +")) {
      int remainingWidth =
          ColumnFormatter.MAX_LINE_WIDTH
              - ColumnFormatter.displayWidth(line.toString())
              - (lineHasWords ? 1 : 0);
      if (lineHasWords && ColumnFormatter.displayWidth(word) > remainingWidth) {
        startNewLine(out, line, continuationPrefix);
        lineHasWords = false;
      }
      line.append(lineHasWords ? " " : "");
      word.codePoints()
          .forEach(codePoint -> appendCodePoint(codePoint, out, line, continuationPrefix));
      lineHasWords = true;
    }
    return out.append(line.toString().stripTrailing()).append('\n').toString();
  }

  /** Appends one character, starting a new line if a word is too long to fit on one line. */
  private static void appendCodePoint(
      int codePoint, StringBuilder out, StringBuilder line, String continuationPrefix) {
    String character = Character.toString(codePoint);
    if (ColumnFormatter.displayWidth(line.toString()) + ColumnFormatter.displayWidth(character)
        > ColumnFormatter.MAX_LINE_WIDTH) {
      startNewLine(out, line, continuationPrefix);
    }
    line.append(character);
  }

  private static void startNewLine(
      StringBuilder out, StringBuilder line, String continuationPrefix) {
    out.append(line.toString().stripTrailing()).append('\n');
    line.setLength(0);
    line.append(continuationPrefix);
  }
}
