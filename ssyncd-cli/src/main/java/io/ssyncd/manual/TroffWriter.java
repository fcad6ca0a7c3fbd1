package io.ssyncd.manual;

import java.util.List;

/** Builds a man page with the troff macros of man(7). */
final class TroffWriter {
  private final StringBuilder out = new StringBuilder();

  /**
   * Starts a man page with its title line.
   *
   * @param date the build date, as YYYY-MM-DD
   */
  TroffWriter(String name, int section, String date, String version) {
    macro("TH", name.toUpperCase(java.util.Locale.ROOT), Integer.toString(section), date, version);
  }

  /** Appends a section heading. */
  TroffWriter section(String title) {
    return macro("SH", title);
  }

  /** Appends a subsection heading. */
  TroffWriter subsection(String title) {
    return macro("SS", title);
  }

  /** Appends a paragraph, unless the text is blank. */
  TroffWriter paragraph(String text) {
    return text.isBlank() ? this : macro("PP").text(text);
  }

  /** Appends a bold term. The text appended next becomes its indented definition. */
  TroffWriter term(String term) {
    macro("TP");
    out.append("\\fB").append(escape(term)).append("\\fR\n");
    return this;
  }

  /**
   * Appends a paragraph with the same indentation as the previous one, unless the text is blank.
   */
  TroffWriter indentedParagraph(String text) {
    return text.isBlank() ? this : macro("IP").text(text);
  }

  /** Appends the lines as a preformatted example block. */
  TroffWriter verbatim(List<String> lines) {
    macro("IP").macro("EX");
    for (String line : lines) {
      text(line);
    }
    return macro("EE");
  }

  /** Appends text to the current paragraph. */
  TroffWriter text(String text) {
    String escaped = escape(text);
    boolean control = escaped.startsWith(".") || escaped.startsWith("'");
    out.append(control ? "\\&" : "").append(escaped).append('\n');
    return this;
  }

  private TroffWriter macro(String name, String... arguments) {
    out.append('.').append(name);
    for (String argument : arguments) {
      out.append(" \"")
          .append(escape(argument).replace("\\-", "-").replace("\"", "\\(dq"))
          .append('"');
    }
    out.append('\n');
    return this;
  }

  private static String escape(String text) {
    StringBuilder out = new StringBuilder(text.length());
    text.codePoints()
        .forEach(
            c -> {
              if (c == '\\') {
                out.append("\\e");
              } else if (c == '-') {
                out.append("\\-");
              } else if (c > 0x7e) {
                out.append(String.format("\\[u%04X]", c));
              } else {
                out.append((char) c);
              }
            });
    return out.toString();
  }

  @Override
  public String toString() {
    return out.toString();
  }
}
