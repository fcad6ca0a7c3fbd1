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
 * Reports an invalid command line with the error, a spelling suggestion and a pointer to {@code
 * --help}. It omits the full help, so that the error stays on the screen.
 */
public final class Complaint implements IParameterExceptionHandler {
  @Override
  public int handleParseException(ParameterException mistake, String[] args) {
    CommandLine line = mistake.getCommandLine();
    CommandSpec command = line.getCommandSpec();
    PrintWriter err = line.getErr();
    err.println(command.qualifiedName() + ": " + Foreign.shown(text(mistake, command)));
    err.println("Run '" + command.qualifiedName() + " --help' for usage.");
    err.flush();
    return command.exitCodeOnInvalidInput();
  }

  private static String text(ParameterException mistake, CommandSpec command) {
    if (!(mistake instanceof UnmatchedArgumentException unmatched)
        || unmatched.getUnmatched().isEmpty()) {
      return String.valueOf(mistake.getMessage());
    }
    String word = unmatched.getUnmatched().get(0);
    if (word.startsWith("-")) {
      String name = word.replaceFirst("=.*", "");
      List<String> names = new ArrayList<>();
      command.options().stream()
          .filter(o -> !o.hidden())
          .forEach(o -> names.addAll(List.of(o.names())));
      return "unknown option " + name + meant(Nearest.to(name, names));
    }
    if (!command.subcommands().isEmpty()) {
      return unknownCommand(word, command);
    }
    return "unexpected argument \"" + word + "\"";
  }

  /** Returns the message for a word that is not a subcommand of {@code parent}. */
  public static String unknownCommand(String word, CommandSpec parent) {
    return "unknown command " + word + meant(Nearest.to(word, parent.subcommands().keySet()));
  }

  private static String meant(Optional<String> nearest) {
    return nearest.map(word -> "; did you mean " + word + "?").orElse("");
  }
}
