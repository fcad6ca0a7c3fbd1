package io.ssyncd.ctl.terminal;

import io.ssyncd.cli.TerminalEscaper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Asks the operator for a yes or no confirmation. If standard input is not a terminal, the command
 * proceeds without a prompt.
 */
public final class ConfirmationPrompt {
  private ConfirmationPrompt() {}

  /**
   * Prompts the operator and returns whether the command should proceed. Returns true without a
   * prompt if standard input is not a terminal.
   *
   * @param question the prompt, without the "[y/N]" suffix
   * @param promptStream the stream for the prompt, normally standard error, because a program may
   *     read standard output
   */
  public static boolean confirm(String question, PrintStream promptStream) {
    if (!Terminal.current().stdinIsTerminal()) {
      return true;
    }
    promptStream.print(TerminalEscaper.escape(question) + " [y/N] ");
    promptStream.flush();
    String answer = readLine();
    return answer != null && answer.strip().toLowerCase(Locale.ROOT).startsWith("y");
  }

  private static @Nullable String readLine() {
    try {
      return new BufferedReader(new InputStreamReader(System.in, Charset.defaultCharset()))
          .readLine();
    } catch (IOException e) {
      return null; // A failure to read the terminal counts as "no".
    }
  }
}
