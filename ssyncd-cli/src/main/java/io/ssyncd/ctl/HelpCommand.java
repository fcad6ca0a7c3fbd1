package io.ssyncd.ctl;

import io.ssyncd.cli.UsageErrorHandler;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * Implements {@code ssyncdctl help}. Unlike picocli's own help command, this one also finds nested
 * commands.
 */
@Command(
    name = "help",
    description = "Shows the help of ssyncdctl or of one command.",
    footer = {
      "",
      "Examples:",
      "  ssyncdctl help               list all commands",
      "  ssyncdctl help files write   explain one command"
    })
final class HelpCommand implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Parameters(paramLabel = "COMMAND", description = "A command, and optionally its subcommand.")
  private List<String> words = List.of();

  @Override
  public void run() {
    CommandLine line = spec.root().commandLine();
    for (String word : words) {
      CommandLine next = line.getSubcommands().get(word);
      if (next == null) {
        throw new ParameterException(
            line, UsageErrorHandler.unknownCommandMessage(word, line.getCommandSpec()));
      }
      line = next;
    }
    line.usage(line.getOut());
  }
}
