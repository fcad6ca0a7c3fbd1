package io.ssyncd.ctl;

import io.ssyncd.cli.UsageErrorHandler;
import io.ssyncd.cli.Version;
import io.ssyncd.ctl.args.DurationArgument;
import io.ssyncd.ctl.args.OverrideKindText;
import io.ssyncd.ctl.client.CliContext;
import io.ssyncd.ctl.client.CliContext.Format;
import io.ssyncd.ctl.client.ControlException;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/**
 * The entry point of {@code ssyncdctl}, which sends commands to the local daemon through the
 * control socket.
 */
@Command(
    name = "ssyncdctl",
    versionProvider = Version.class,
    sortOptions = false,
    description = {"Inspects and controls the ssyncd daemon on this host.", ""},
    footer = {
      "",
      "Examples:",
      "  ssyncdctl status           show whether a failover is safe",
      "  ssyncdctl count haproxy    count the entries of each stick table",
      "  ssyncdctl find 10.0.0.7    show a client's server",
      "  ssyncdctl overrides list   list drained servers and map changes",
      "  ssyncdctl switch master    make this member the leader",
      "  ssyncdctl help find        explain one command",
      "",
      "Exit codes: status and health exit with 0 if healthy, 1 if degraded, 2 without",
      "a quorum, 3 if the daemon is not running, and 4 if the state is unknown. Other",
      "commands exit with 0 on success, 64 on wrong usage, 65 if refused, 69 if the",
      "daemon is not running, 75 if you should retry later, 77 if permission is",
      "denied, and 78 if the configuration is invalid or incomplete."
    })
public final class Main implements Runnable, CliContext.Provider {
  @Option(
      names = "--socket",
      paramLabel = "PATH",
      scope = ScopeType.INHERIT,
      defaultValue = "${env:SSYNCD_SOCKET:-/run/ssyncd/ssyncd.sock}",
      description =
          "The daemon's control socket (default: $SSYNCD_SOCKET, or else /run/ssyncd/ssyncd.sock).")
  private Path socket = Path.of("");

  @Option(
      names = {"-o", "--output"},
      paramLabel = "text|json",
      scope = ScopeType.INHERIT,
      defaultValue = "text",
      description = "The output format (default: ${DEFAULT-VALUE}).")
  private Format format = Format.TEXT;

  @Option(
      names = {"-h", "--help"},
      usageHelp = true,
      scope = ScopeType.INHERIT,
      description = "Show this help, with examples.")
  // No code reads this field, because picocli itself prints the help for --help.
  @SuppressWarnings("UnusedVariable")
  private boolean help;

  @Option(
      names = {"-V", "--version"},
      versionHelp = true,
      description = "Print the version.")
  // No code reads this field, because picocli itself prints the version for --version.
  @SuppressWarnings("UnusedVariable")
  private boolean version;

  @Spec private CommandSpec spec = CommandSpec.create();

  private final PrintStream out;
  private final PrintStream err;
  private final Terminal terminal;

  public Main(PrintStream out, PrintStream err, Terminal terminal) {
    this.out = out;
    this.err = err;
    this.terminal = terminal;
  }

  public static void main(String[] args) {
    int exit = run(System.out, System.err, args);
    System.out.flush();
    System.exit(exit);
  }

  /**
   * Runs one command.
   *
   * @param out receives only the command's result
   * @param err receives errors, progress and reports
   * @return the exit code
   */
  public static int run(PrintStream out, PrintStream err, String... args) {
    return run(Terminal.current(), out, err, args);
  }

  public static int run(Terminal terminal, PrintStream out, PrintStream err, String... args) {
    Main main = new Main(out, err, terminal);
    CommandLine line = main.commandLine(CommandGroup.commandClassesToLoad(args));
    line.setExecutionExceptionHandler(
        (e, command, result) -> {
          if (e instanceof ControlException refused) {
            main.context().printError(refused);
            return refused.exitCode();
          }
          throw e;
        });
    return line.execute(args);
  }

  /**
   * Returns the picocli model with all commands, for generating manual pages and shell completion.
   */
  public static CommandLine commandLine() {
    return new Main(System.out, System.err, Terminal.current())
        .commandLine(CommandGroup.commandClassesToLoad());
  }

  /** Returns the command names grouped by help heading, in the order of the help output. */
  public static Map<String, List<String>> commandNamesByHeading() {
    Map<String, List<String>> topics = new LinkedHashMap<>();
    for (CommandGroup group : CommandGroup.values()) {
      topics.put(group.heading(), group.commandNames());
    }
    return topics;
  }

  private CommandLine commandLine(List<Class<?>> commandClasses) {
    CommandLine line = new CommandLine(this);
    commandClasses.forEach(line::addSubcommand);
    line.setResourceBundle(new OverrideKindText.HelpVariables());
    line.registerConverter(Duration.class, new DurationArgument());
    line.setCaseInsensitiveEnumValuesAllowed(true);
    // Disable picocli's expansion of @FILE arguments. A user who may run ssyncdctl through sudo
    // could otherwise read any file from the error messages.
    line.setExpandAtFiles(false);
    line.setOut(new PrintWriter(out, true, StandardCharsets.UTF_8));
    line.setErr(new PrintWriter(err, true, StandardCharsets.UTF_8));
    boolean colour = Terminal.current().isColourEnabled(System.getenv());
    line.setColorScheme(Help.defaultColorScheme(colour ? Ansi.ON : Ansi.OFF));
    line.setParameterExceptionHandler(new UsageErrorHandler());
    if (commandClasses.size() > 1) {
      // Group the subcommands under headings in the help output. This is unnecessary if ssyncdctl
      // has loaded only the invoked subcommand, as it usually does to start faster.
      GroupedCommandListRenderer.replaceDefaultCommandList(line);
    }
    configureExitCodes(line);
    return line;
  }

  private static void configureExitCodes(CommandLine line) {
    line.getCommandSpec().exitCodeOnInvalidInput(ExitCode.USAGE);
    line.getCommandSpec().exitCodeOnExecutionException(ExitCode.INTERNAL);
    line.getSubcommands().values().forEach(Main::configureExitCodes);
  }

  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "a command is required");
  }

  @Override
  public CliContext context() {
    return new CliContext(socket, format, out, err, terminal);
  }
}
