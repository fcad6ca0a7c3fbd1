package io.ssyncd.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.ctl.status.StatusCommand;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;

/** Tests the help output of ssyncdctl and its suggestions for mistyped commands and options. */
class HelpTest {
  private static final int COLUMNS = 80;

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  @Test
  void helpListsEveryCommandUnderItsTopic() {
    assertThat(run("--help")).isEqualTo(ExitCode.OK);
    List<String> lines = out().lines().toList();
    for (CommandGroup topic : CommandGroup.values()) {
      int heading = lines.indexOf(topic.heading() + ":");
      assertThat(heading).as(topic.heading()).isPositive();
      assertThat(lines.get(heading + 1)).startsWith("  " + topic.commandNames().get(0) + " ");
    }
    for (String subcommand : CommandGroup.allCommandsByName().keySet()) {
      assertThat(lines).anySatisfy(line -> assertThat(line).startsWith("  " + subcommand + " "));
    }
  }

  @Test
  void commandNameMatchesItsClassName() {
    for (Map.Entry<String, Class<?>> each : CommandGroup.allCommandsByName().entrySet()) {
      assertThat(each.getValue().getAnnotation(Command.class).name()).isEqualTo(each.getKey());
    }
    assertThat(Main.class.getAnnotation(Command.class).subcommands())
        .as("CommandGroup names the commands, which are loaded only when needed")
        .isEmpty();
  }

  @Test
  void helpOfEveryCommandHasAnExample() {
    for (CommandSpec subcommand : leafCommands(Main.commandLine())) {
      assertThat(subcommand.usageMessage().footer())
          .as("the footer of " + subcommand.qualifiedName())
          .anySatisfy(line -> assertThat(line).startsWith("  " + subcommand.qualifiedName()));
    }
  }

  @Test
  void helpOfEveryCommandFitsIn80Columns() {
    for (CommandSpec subcommand : leafCommands(Main.commandLine())) {
      List<String> args =
          new ArrayList<>(
              List.of(subcommand.qualifiedName().split(" "))
                  .subList(1, subcommand.qualifiedName().split(" ").length));
      args.add("--help");
      out.reset();
      assertThat(run(args.toArray(String[]::new)))
          .as(subcommand.qualifiedName())
          .isEqualTo(ExitCode.OK);
      for (String line : subcommand.usageMessage().footer()) {
        assertThat(line.length()).as(line).isLessThan(COLUMNS);
      }
      assertThat(out().lines())
          .allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(COLUMNS));
      assertThat(out()).startsWith("Usage: " + subcommand.qualifiedName());
    }
  }

  @Test
  void suggestsCorrectionForMistypedCommand() {
    assertThat(run("statsu")).isEqualTo(ExitCode.USAGE);
    assertThat(err())
        .isEqualTo(
            "ssyncdctl: unknown command statsu; did you mean status?\n"
                + "Run 'ssyncdctl --help' for usage.\n");
  }

  @Test
  void suggestsCorrectionForMistypedOption() {
    assertThat(run("write", "--dryrun", "http")).isEqualTo(ExitCode.USAGE);
    assertThat(err())
        .isEqualTo(
            "ssyncdctl write: unknown option --dryrun; did you mean --dry-run?\n"
                + "Run 'ssyncdctl write --help' for usage.\n");
  }

  @Test
  void escapesControlCharactersInUsageErrors() {
    assertThat(run("st\u001b[2J")).isEqualTo(ExitCode.USAGE);
    assertThat(err()).contains("\\x1b[2J").doesNotContain("\u001b");
  }

  @Test
  void loadsOnlyTheClassOfTheRequestedCommand() {
    assertThat(CommandGroup.commandClassesToLoad("-o", "json", "status"))
        .isEqualTo(List.of(StatusCommand.class));
    assertThat(CommandGroup.commandClassesToLoad("statsu"))
        .hasSameSizeAs(CommandGroup.allCommandsByName().keySet());
    assertThat(CommandGroup.commandClassesToLoad("status", "--help"))
        .hasSameSizeAs(CommandGroup.allCommandsByName().keySet());
  }

  @Test
  void omitsColorCodesWhenOutputIsNotATerminal() {
    run("--help");
    assertThat(out()).doesNotContain("\u001b");
  }

  private static List<CommandSpec> leafCommands(CommandLine line) {
    List<CommandSpec> leaves = new ArrayList<>();
    line.getSubcommands().values().forEach(sub -> leaves.addAll(leafCommands(sub)));
    return line.getSubcommands().isEmpty() ? List.of(line.getCommandSpec()) : leaves;
  }

  private int run(String... args) {
    return Main.run(
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8),
        args);
  }

  private String out() {
    return out.toString(StandardCharsets.UTF_8);
  }

  private String err() {
    return err.toString(StandardCharsets.UTF_8);
  }

  @Test
  void helpCommandAndHelpOptionPrintTheSameText() {
    for (String command : List.of("", "status", "files", "files write")) {
      out.reset();
      run((command + " --help").strip().split(" "));
      String expected = out();
      out.reset();
      assertThat(run(("help " + command).split(" "))).isEqualTo(ExitCode.OK);
      assertThat(out()).startsWith("Usage: ").isEqualTo(expected);
    }
  }

  @Test
  void helpForUnknownCommandSuggestsSimilarCommand() {
    assertThat(run("help", "files", "wirte")).isEqualTo(ExitCode.USAGE);
    assertThat(err()).contains("wirte", "did you mean write?");
  }

  @Test
  void helpSummaryOfEveryCommandIsACompleteSentence() {
    List<CommandSpec> commands = new ArrayList<>(leafCommands(Main.commandLine()));
    Main.commandLine().getSubcommands().values().forEach(c -> commands.add(c.getCommandSpec()));
    assertThat(commands)
        .allSatisfy(c -> assertThat(c.usageMessage().description()[0]).matches("[A-Z].*\\."));
  }
}
