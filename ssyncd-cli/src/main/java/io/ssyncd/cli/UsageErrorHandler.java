package io.ssyncd.cli;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/**
 * Reports an invalid command line. Prints the error, a spelling suggestion and a hint to use {@code
 * --help}. The full help is not printed, because it would scroll the error off the screen.
 */
public final class UsageErrorHandler implements IParameterExceptionHandler {
  @Override
  public int handleParseException(ParameterException error, String[] args) {
    CommandLine line = error.getCommandLine();
    CommandSpec command = line.getCommandSpec();
    PrintWriter err = line.getErr();
    err.println(
        command.qualifiedName() + ": " + TerminalEscaper.escape(describeError(error, command)));
    err.println("Run '" + command.qualifiedName() + " --help' for usage.");
    err.flush();
    return command.exitCodeOnInvalidInput();
  }

  private static String describeError(ParameterException error, CommandSpec command) {
    if (!(error instanceof UnmatchedArgumentException unmatched)
        || unmatched.getUnmatched().isEmpty()) {
      return String.valueOf(error.getMessage());
    }
    String word = unmatched.getUnmatched().get(0);
    if (word.startsWith("-")) {
      String name = word.replaceFirst("=.*", "");
      List<String> names = new ArrayList<>();
      command.options().stream()
          .filter(o -> !o.hidden())
          .forEach(o -> names.addAll(List.of(o.names())));
      return "unknown option "
          + name
          + formatSuggestion(SpellingSuggester.closestMatch(name, names));
    }
    if (!command.subcommands().isEmpty()) {
      return unknownCommandMessage(word, command);
    }
    return "unexpected argument \"" + word + "\"";
  }

  public static String unknownCommandMessage(String typedCommand, CommandSpec parent) {
    return "unknown command "
        + typedCommand
        + formatSuggestion(
            SpellingSuggester.closestMatch(typedCommand, parent.subcommands().keySet()));
  }

  private static String formatSuggestion(Optional<String> closestMatch) {
    return closestMatch.map(word -> "; did you mean " + word + "?").orElse("");
  }
}
