package io.ssyncd.ctl;

import io.ssyncd.cli.Foreign;
import java.util.Locale;

/**
 * Fits text and numbers into fixed-width terminal columns. Long text is abbreviated in the middle,
 * wide numbers are rounded, and control characters are escaped.
 */
final class Columns {
  /** The maximum width of any output layout, in terminal columns. */
  static final int WIDTH = 80;

  private static final int NAME_WIDTH = 20;
  private static final String CUT = "..";
  private static final String UNITS = "KMGTPE";

  private Columns() {}

  /** Left-aligns text in a field of the given width, abbreviating it if necessary. */
  static String left(String text, int width) {
    String fits = fit(text, width);
    return fits + " ".repeat(width - width(fits));
  }

  /** Right-aligns text in a field of the given width, abbreviating it if necessary. */
  static String right(String text, int width) {
    String fits = fit(text, width);
    return " ".repeat(width - width(fits)) + fits;
  }

  /**
   * Right-aligns a number in a field of the given width. A number that is too wide is rounded, such
   * as to 1.2M.
   */
  static String right(long number, int width) {
    return right(number(number, width), width);
  }

  /** Escapes text and shortens it to the given width by replacing its middle with two dots. */
  static String fit(String text, int width) {
    String shown = Foreign.shown(text);
    if (width(shown) <= width) {
      return shown;
    }
    if (width <= CUT.length()) {
      return ".".repeat(width);
    }
    int tail = (width - CUT.length()) / 2;
    return head(shown, width - CUT.length() - tail) + CUT + tail(shown, tail);
  }

  /** Escapes and shortens a name for use within a sentence. */
  static String name(String name) {
    return fit(name, NAME_WIDTH);
  }

  /** Formats a number as precisely as the given width allows, using suffixes such as K and M. */
  static String number(long number, int width) {
    String whole = Long.toString(number);
    if (whole.length() <= width || number < 0) {
      return whole;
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
    return whole;
  }

  /** Returns the number of terminal columns that text without control characters occupies. */
  static int width(String text) {
    return text.codePoints().map(Columns::width).sum();
  }

  private static String head(String text, int width) {
    int end = 0;
    int used = 0;
    while (end < text.length()) {
      int codePoint = text.codePointAt(end);
      used += width(codePoint);
      if (used > width) {
        break;
      }
      end += Character.charCount(codePoint);
    }
    return text.substring(0, end);
  }

  private static String tail(String text, int width) {
    int begin = text.length();
    int used = 0;
    while (begin > 0) {
      int codePoint = text.codePointBefore(begin);
      used += width(codePoint);
      if (used > width) {
        break;
      }
      begin -= Character.charCount(codePoint);
    }
    return text.substring(begin);
  }

  /**
   * Returns the terminal width of a code point: 0 for combining and format characters, 2 for East
   * Asian characters and emoji, otherwise 1.
   */
  private static int width(int codePoint) {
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
