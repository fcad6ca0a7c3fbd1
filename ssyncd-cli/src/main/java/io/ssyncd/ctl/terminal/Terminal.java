package io.ssyncd.ctl.terminal;

import java.util.Map;

/**
 * Describes which standard streams are terminals. The {@code bin/ssyncdctl} script detects this,
 * because Java cannot test each stream separately and behaves differently across releases.
 */
public record Terminal(
    boolean stdinIsTerminal,
    boolean stdoutIsTerminal,
    boolean stderrIsTerminal,
    boolean supportsCursorMovement) {
  /**
   * The system property in which {@code bin/ssyncdctl} lists the file descriptors (0, 1, 2) that
   * are terminals.
   */
  static final String PROPERTY = "ssyncd.terminal";

  public static Terminal current() {
    return parse(System.getProperty(PROPERTY, ""), System.getenv());
  }

  static Terminal parse(String fdNumbersAttachedToTerminal, Map<String, String> environment) {
    String term = environment.getOrDefault("TERM", "dumb");
    return new Terminal(
        fdNumbersAttachedToTerminal.contains("0"),
        fdNumbersAttachedToTerminal.contains("1"),
        fdNumbersAttachedToTerminal.contains("2"),
        !term.isEmpty() && !term.equals("dumb"));
  }

  /**
   * Returns whether standard output is a terminal that supports colours, and {@code NO_COLOR}
   * (https://no-color.org) is unset or empty.
   */
  public boolean isColourEnabled(Map<String, String> environment) {
    return stdoutIsTerminal
        && supportsCursorMovement
        && environment.getOrDefault("NO_COLOR", "").isEmpty();
  }
}
