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
    appendMacro(
        "TH", name.toUpperCase(java.util.Locale.ROOT), Integer.toString(section), date, version);
  }

  TroffWriter appendSectionHeading(String title) {
    return appendMacro("SH", title);
  }

  TroffWriter appendSubsectionHeading(String title) {
    return appendMacro("SS", title);
  }

  /** Appends a paragraph, unless the text is blank. */
  TroffWriter appendParagraph(String text) {
    return text.isBlank() ? this : appendMacro("PP").appendText(text);
  }

  /** Appends a bold term. The text appended next becomes its indented definition. */
  TroffWriter appendDefinitionTerm(String term) {
    appendMacro("TP");
    out.append("\\fB").append(escape(term)).append("\\fR\n");
    return this;
  }

  /**
   * Appends a paragraph with the same indentation as the previous one, unless the text is blank.
   */
  TroffWriter appendIndentedParagraph(String text) {
    return text.isBlank() ? this : appendMacro("IP").appendText(text);
  }

  TroffWriter appendPreformattedBlock(List<String> lines) {
    appendMacro("IP").appendMacro("EX");
    for (String line : lines) {
      appendText(line);
    }
    return appendMacro("EE");
  }

  TroffWriter appendText(String text) {
    String escaped = escape(text);
    boolean control = escaped.startsWith(".") || escaped.startsWith("'");
    out.append(control ? "\\&" : "").append(escaped).append('\n');
    return this;
  }

  private TroffWriter appendMacro(String name, String... arguments) {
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
