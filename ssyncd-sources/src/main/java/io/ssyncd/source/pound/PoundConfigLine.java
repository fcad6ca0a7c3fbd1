package io.ssyncd.source.pound;

import com.google.common.base.CharMatcher;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Locale;

/**
 * One line of a pound.cfg. Strings have one character per byte (ISO-8859-1).
 *
 * @param file the file that contains the line, which may be an included file
 * @param number the line number, starting at 1
 * @param directive the first word
 * @param rest the text after the directive, without leading but with trailing whitespace
 */
record PoundConfigLine(Path file, int number, String directive, String rest) {
  private static final CharMatcher BLANKS = CharMatcher.anyOf(" \t");

  /** Parses a line. Blank lines and comments get an empty directive. */
  static PoundConfigLine parse(Path file, int lineNumber, String text) {
    String content = BLANKS.trimLeadingFrom(text);
    int blank = BLANKS.indexIn(content);
    String directive =
        content.startsWith("#") ? "" : blank < 0 ? content : content.substring(0, blank);
    String rest =
        directive.isEmpty() ? "" : BLANKS.trimLeadingFrom(content.substring(directive.length()));
    return new PoundConfigLine(file, lineNumber, directive, rest);
  }

  /** Returns the directive in lower case, because Pound's directives are case-insensitive. */
  String lowerCaseDirective() {
    return directive.toLowerCase(Locale.ROOT);
  }

  /**
   * Returns the line with a lower-case directive and normalised surrounding whitespace, for
   * comparisons.
   */
  String normalizedTextForComparison() {
    return lowerCaseDirective() + " " + argumentText();
  }

  /** Returns the text after the directive, without trailing whitespace. */
  String argumentText() {
    return BLANKS.trimTrailingFrom(rest);
  }

  void requireNoArgument() throws FarmConfigException {
    if (!argumentText().isEmpty()) {
      throw syntaxError(directive + " takes no argument");
    }
  }

  /** Returns the argument, which must be exactly one word. */
  String wordArgument() throws FarmConfigException {
    String word = argumentText();
    if (word.isEmpty() || BLANKS.matchesAnyOf(word)) {
      throw syntaxError(directive + " must be followed by exactly one word");
    }
    return word;
  }

  /** Returns the argument without its enclosing double quotes, which are required. */
  String quotedArgument() throws FarmConfigException {
    String text = argumentText();
    if (text.length() < 3 || !text.startsWith("\"") || !text.endsWith("\"")) {
      throw syntaxError(directive + " must be followed by a string in double quotes");
    }
    return text.substring(1, text.length() - 1);
  }

  /**
   * Parses the argument as an integer in the given range. As in Pound, a plus sign or a leading
   * zero is invalid.
   */
  int intArgument(int min, int max) throws FarmConfigException {
    String text = argumentText();
    try {
      int number = Integer.parseInt(text);
      if (number >= min && number <= max && text.equals(Integer.toString(number))) {
        return number;
      }
    } catch (NumberFormatException e) {
      throw syntaxError(directive + " must be followed by a number");
    }
    throw syntaxError(directive + " must be between " + min + " and " + max);
  }

  /** Parses the argument, which must be 0 or 1. */
  boolean booleanArgument() throws FarmConfigException {
    return intArgument(0, 1) == 1;
  }

  /**
   * Returns whether the argument is 1. Any other argument gives false instead of a syntax error,
   * because other Pound releases may use a different syntax.
   */
  boolean lenientBooleanArgument() {
    return argumentText().equals("1");
  }

  FarmConfigException syntaxError(String problem) {
    return new FarmConfigException(location() + ": " + problem);
  }

  /** Returns {@code file:line}, for error messages. */
  String location() {
    return file + ":" + number;
  }

  /** Decodes text that was read as ISO-8859-1 again, as UTF-8. */
  static String reinterpretLatin1AsUtf8(String text) {
    return new String(text.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }
}
