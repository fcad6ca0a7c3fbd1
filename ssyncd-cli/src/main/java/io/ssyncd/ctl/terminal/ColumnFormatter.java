package io.ssyncd.ctl.terminal;

import io.ssyncd.cli.TerminalEscaper;
import java.util.Locale;
import java.util.function.IntUnaryOperator;

/**
 * Fits text and numbers into fixed-width terminal columns. Long text is abbreviated in the middle,
 * wide numbers are rounded, and control characters are escaped.
 */
public final class ColumnFormatter {
  /** The maximum width of any output layout, in terminal columns. */
  public static final int MAX_LINE_WIDTH = 80;

  private static final int NAME_WIDTH = 20;
  private static final String ELLIPSIS = "..";
  private static final String UNITS = "KMGTPE";

  private ColumnFormatter() {}

  /** Left-aligns text in a field of the given width, abbreviating it if necessary. */
  public static String alignLeft(String text, int width) {
    String fits = abbreviate(text, width);
    return fits + " ".repeat(width - displayWidth(fits));
  }

  /** Right-aligns text in a field of the given width, abbreviating it if necessary. */
  public static String alignRight(String text, int width) {
    String fits = abbreviate(text, width);
    return " ".repeat(width - displayWidth(fits)) + fits;
  }

  /** Escapes text and shortens it to the given width by replacing its middle with two dots. */
  public static String abbreviate(String text, int width) {
    String shown = TerminalEscaper.escape(text);
    if (displayWidth(shown) <= width) {
      return shown;
    }
    if (width <= ELLIPSIS.length()) {
      return ".".repeat(width);
    }
    int tail = (width - ELLIPSIS.length()) / 2;
    int[] points = shown.codePoints().toArray();
    int first = countThatFit(i -> points[i], width - ELLIPSIS.length() - tail);
    int last = countThatFit(i -> points[points.length - 1 - i], tail);
    return new String(points, 0, first) + ELLIPSIS + new String(points, points.length - last, last);
  }

  /** Escapes and shortens a name for use within a sentence. */
  public static String abbreviateName(String name) {
    return abbreviate(name, NAME_WIDTH);
  }

  /** Formats a number as precisely as the given width allows, using suffixes such as K and M. */
  public static String formatNumber(long number, int width) {
    String fullDigits = Long.toString(number);
    if (fullDigits.length() <= width || number < 0) {
      return fullDigits;
    }
    double value = number;
    for (int unit = 0; unit < UNITS.length(); unit++) {
      value /= 1000;
      if (value < 1000) {
        for (String format : new String[] {"%.2f", "%.1f", "%.0f"}) {
          String text = String.format(Locale.ROOT, format, value) + UNITS.charAt(unit);
          if (text.length() <= width) {
            return text;
          }
        }
      }
    }
    return fullDigits;
  }

  /** Returns the number of terminal columns that text without control characters occupies. */
  public static int displayWidth(String text) {
    return text.codePoints().map(ColumnFormatter::displayWidth).sum();
  }

  /** Counts the leading code points that fit. The whole sequence must be wider than the width. */
  private static int countThatFit(IntUnaryOperator codePointAt, int width) {
    int used = 0;
    for (int count = 0; ; count++) {
      used += displayWidth(codePointAt.applyAsInt(count));
      if (used > width) {
        return count;
      }
    }
  }

  /**
   * Returns the terminal width of a code point: 0 for combining and format characters, 2 for East
   * Asian characters and emoji, otherwise 1.
   */
  private static int displayWidth(int codePoint) {
    int type = Character.getType(codePoint);
    if (type == Character.NON_SPACING_MARK
        || type == Character.ENCLOSING_MARK
        || type == Character.FORMAT) {
      return 0;
    }
    boolean wide =
        codePoint >= 0x1100
            && (codePoint <= 0x115F
                || codePoint >= 0x2E80 && codePoint <= 0xA4CF
                || codePoint >= 0xAC00 && codePoint <= 0xD7A3
                || codePoint >= 0xF900 && codePoint <= 0xFAFF
                || codePoint >= 0xFE30 && codePoint <= 0xFE6F
                || codePoint >= 0xFF00 && codePoint <= 0xFF60
                || codePoint >= 0xFFE0 && codePoint <= 0xFFE6
                || codePoint >= 0x1F300 && codePoint <= 0x1FAFF
                || codePoint >= 0x20000 && codePoint <= 0x3FFFD);
    return wide ? 2 : 1;
  }
}
