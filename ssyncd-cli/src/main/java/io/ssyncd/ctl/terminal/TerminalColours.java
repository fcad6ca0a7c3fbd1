package io.ssyncd.ctl.terminal;

import java.util.Map;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.ColorScheme;

/**
 * Enables colours if the output is a terminal and {@code NO_COLOR} is not set
 * (https://no-color.org).
 */
public final class TerminalColours {
  private TerminalColours() {}

  public static ColorScheme helpColourScheme() {
    return Help.defaultColorScheme(
        isColourEnabled(Terminal.current(), System.getenv()) ? Ansi.ON : Ansi.OFF);
  }

  /**
   * Returns whether standard output is a terminal that supports colours, and {@code NO_COLOR} is
   * unset or empty.
   */
  static boolean isColourEnabled(Terminal terminal, Map<String, String> environment) {
    return terminal.stdoutIsTerminal()
        && terminal.supportsCursorMovement()
        && environment.getOrDefault("NO_COLOR", "").isEmpty();
  }
}
