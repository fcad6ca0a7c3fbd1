package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;

/** Wraps text into lines of at most {@link Columns#WIDTH} columns. */
final class Prose {
  private Prose() {}

  /**
   * Wraps text at spaces.
   *
   * @param first the prefix of the first line
   * @param rest the prefix of all following lines
   */
  static String of(String first, String rest, String text) {
    StringBuilder out = new StringBuilder();
    StringBuilder line = new StringBuilder(first);
    boolean begun = false;
    for (String word : Foreign.shown(text).strip().split(" +")) {
      int room = Columns.WIDTH - Columns.width(line.toString()) - (begun ? 1 : 0);
      if (begun && Columns.width(word) > room) {
        newLine(out, line, rest);
        begun = false;
      }
      line.append(begun ? " " : "");
      word.codePoints().forEach(codePoint -> append(codePoint, out, line, rest));
      begun = true;
    }
    return out.append(line.toString().stripTrailing()).append('\n').toString();
  }

  /** Appends one character, starting a new line if a word is too long to fit on one line. */
  private static void append(int codePoint, StringBuilder out, StringBuilder line, String rest) {
    String character = Character.toString(codePoint);
    if (Columns.width(line.toString()) + Columns.width(character) > Columns.WIDTH) {
      newLine(out, line, rest);
    }
    line.append(character);
  }

  private static void newLine(StringBuilder out, StringBuilder line, String rest) {
    out.append(line.toString().stripTrailing()).append('\n');
    line.setLength(0);
    line.append(rest);
  }
}
