package io.ssyncd.daemon;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.UsageErrorHandler;
import io.ssyncd.cli.Version;
import io.ssyncd.daemon.check.HostRequirementsCheck;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.data.DatasetControlAndMonitoring;
import io.ssyncd.daemon.pair.DetachedDaemonLauncher;
import io.ssyncd.daemon.pair.PairModeOptions;
import io.ssyncd.daemon.pair.PairModeStartup;
import io.ssyncd.daemon.pair.PairModeStartupException;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.daemon.systemd.NativeLibraryCheck;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.disk.CorruptLogRecoveryAdvice;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.log.space.DiskReserve;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
import java.io.IOException;
import java.net.BindException;
import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.security.Security;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * The entry point of the {@code ssyncd} daemon, which parses the command line and starts the
 * member.
 */
@Command(
    name = "ssyncd",
    mixinStandardHelpOptions = true,
    versionProvider = Version.class,
    sortOptions = false,
    customSynopsis = {
      "ssyncd [--config FILE] [--check | -d [--log-file FILE]]",
      "       ssyncd (-M | -B -a IP) [-d] [PAIR MODE OPTION...]",
      "       ssyncd COMMAND [ARGUMENT...]"
    },
    commandListHeading = "%nCommands:%n",
    description = {
      "Replicates HAProxy's stick tables between load balancers, so that clients keep their servers"
          + " after a failover. It also replicates the sessions of Pound, nftables and xt_recent,"
          + " directories, and ZFS or btrfs datasets.",
      ""
    },
    footer = {
      "",
      "Examples:",
      "  ssyncd --check --config /etc/ssyncd/ssyncd.conf   validate the configuration",
      "  ssyncd --config /etc/ssyncd/ssyncd.conf           run in the foreground",
      "  ssyncd demo haproxy                               demonstrate a failover",
      "  ssyncd tls init --cluster prod --member lb1 ...   create TLS certificates",
      "  ssyncd -d -M -p 9999                              pair mode: start the master",
      "  ssyncd -d -B -p 9999 -a 10.0.0.1                  pair mode: start the backup",
      "",
      "Exit codes:",
      "  0   Stopped on request; with -d, started successfully.",
      "  64  The command line is invalid.",
      "  70  An internal error occurred.",
      "  75  A temporary failure occurred; retry later.",
      "  78  The configuration is invalid.",
      "",
      "Exit code 75 means, for example, that this host does not have the member's IP",
      "address yet, or that another daemon is using the port, the data directory or",
      "the control socket."
    })
public final class Main implements Callable<Integer> {
  private static final String DEFAULT_CONFIG = "/etc/ssyncd/ssyncd.conf";

  @Option(
      names = {"-c", "--config"},
      paramLabel = "FILE",
      description = "Read the configuration from FILE (default: " + DEFAULT_CONFIG + ").")
  private @Nullable Path config;

  @Option(
      names = "--check",
      description = "Validate the configuration file on this host, then exit.")
  private boolean check;

  /** For the check before an upgrade, whose output apt and Ansible write to their logs. */
  @Option(names = "--no-values", hidden = true)
  private boolean noValues;

  @Option(
      names = {"-d", "--daemon"},
      description =
          "Run in the background. The command returns when the daemon responds on its control"
              + " socket, or prints why the start failed.")
  private boolean background;

  @Option(
      names = "--log-file",
      paramLabel = "FILE",
      defaultValue = "/var/log/ssyncd/ssyncd.log",
      description = "With -d, write the log to FILE (default: ${DEFAULT-VALUE}).")
  private Path logFile = Path.of("");

  @Mixin private PairModeOptions pair = new PairModeOptions();

  @Spec private CommandSpec spec = CommandSpec.create();

  private Main() {}

  /** Runs the daemon and terminates the JVM with the daemon's exit code. */
  public static void main(String[] args) {
    if (args.length > 0 && args[0].equals("demo") && System.getProperty("ssyncd.log") == null) {
      // Keep log lines out of the demo's output. The level must be set before logging is
      // initialized.
      System.setProperty("ssyncd.log", "ERROR");
    }
    if (Security.getProperty("networkaddress.cache.ttl") == null
        && System.getProperty("sun.net.inetaddr.ttl") == null) {
      // A changed DNS record must take effect within seconds. The JVM reads these properties once,
      // at its first lookup.
      Security.setProperty("networkaddress.cache.ttl", "1");
      Security.setProperty("networkaddress.cache.negative.ttl", "1");
    }
    System.exit(execute(args));
  }

  /** Handles a service's usual command line without picocli, whose classes would stay in memory. */
  private static int execute(String[] args) {
    boolean onlyConfig =
        args.length == 2
            && (args[0].equals("--config") || args[0].equals("-c"))
            && args[1].startsWith("/");
    if (args.length > 0 && !onlyConfig) {
      return commandLine()
          .setExecutionExceptionHandler((e, line, result) -> reportInternalError(e))
          .execute(args);
    }
    try {
      Path file = Path.of(onlyConfig ? args[1] : DEFAULT_CONFIG);
      return runDaemon(SettingsFile.read(file), file);
    } catch (SettingsException e) {
      return reportInvalidSettings(e, /* quoteValues= */ false);
    } catch (InterruptedException | RuntimeException e) {
      return reportInternalError(e);
    }
  }

  private static int reportInternalError(Exception e) {
    logger().error("The daemon is exiting because of an internal error.", e);
    return ExitCode.INTERNAL;
  }

  /** A starting daemon quotes no values, because its standard error usually ends up in a log. */
  private static int reportInvalidSettings(SettingsException e, boolean quoteValues) {
    (quoteValues ? e.problems() : e.publicProblems()).forEach(Main::printError);
    return DiskErrors.isCausedByDiskError(e) ? ExitCode.TRY_AGAIN : ExitCode.CONFIGURATION;
  }

  /**
   * Returns the picocli model of the daemon's command line. Manual pages and shell completion are
   * also generated from this model.
   *
   * @hidden
   */
  public static CommandLine commandLine() {
    CommandLine line = new CommandLine(new Main());
    line.addSubcommand(new DemoCommand());
    line.addSubcommand(new TlsCommand());
    // Disable picocli's expansion of @FILE arguments, which could expose a file's content in error
    // messages.
    line.setExpandAtFiles(false);
    line.setParameterExceptionHandler(new UsageErrorHandler());
    configureUsageExitCode(line);
    line.getHelpSectionMap()
        .put(CommandLine.Model.UsageMessageSpec.SECTION_KEY_OPTION_LIST, Main::renderOptionList);
    return line;
  }

  /**
   * @hidden
   */
  public static List<OptionSpec> pairModeOptions(CommandSpec daemonCommand) {
    return Objects.requireNonNull(daemonCommand.mixins().get("pair")).options();
  }

  /**
   * @hidden
   */
  public static List<OptionSpec> generalOptions(CommandSpec daemonCommand) {
    List<OptionSpec> pair = pairModeOptions(daemonCommand);
    return daemonCommand.options().stream().filter(option -> !pair.contains(option)).toList();
  }

  private static String renderOptionList(CommandLine.Help help) {
    return help.optionListExcludingGroups(generalOptions(help.commandSpec()))
        + help.createHeading(
            "%nPair mode (two members, no configuration file, flags of the C++ ssyncd):%n")
        + help.optionListExcludingGroups(pairModeOptions(help.commandSpec()));
  }

  private static void configureUsageExitCode(CommandLine line) {
    line.getCommandSpec().exitCodeOnInvalidInput(ExitCode.USAGE);
    line.getSubcommands().values().forEach(Main::configureUsageExitCode);
  }

  /**
   * @hidden
   */
  @Override
  public Integer call() throws InterruptedException {
    boolean pairMode = pair.isPairModeRequested();
    if (pairMode && (config != null || check)) {
      throw pair.usageError(
          "-M and -B select pair mode, which has no configuration file, so they cannot be combined"
              + " with --config or --check");
    }
    if (background && check) {
      throw pair.usageError("-d cannot be combined with --check");
    }
    return pairMode
        ? runInPairMode()
        : runWithConfigFile(config == null ? Path.of(DEFAULT_CONFIG) : config);
  }

  private int runInPairMode() throws InterruptedException {
    if (background && !DetachedDaemonLauncher.isBackgroundDaemonProcess()) {
      return startDaemonInBackground(pair.controlSocketPath(), pair.isMaster());
    }
    try {
      Optional<Settings> settings =
          PairModeStartup.prepareToCreateOrJoinCluster(
              pair, () -> ProcessRenamer.renameCurrentProcess("ssyncd"));
      return settings.isPresent() ? runDaemon(settings.get(), null) : ExitCode.OK;
    } catch (PairModeStartupException e) {
      return reportStartFailure(e.exitCode(), String.valueOf(e.getMessage()));
    }
  }

  private int runWithConfigFile(Path file) throws InterruptedException {
    Settings settings;
    try {
      settings = SettingsFile.read(file);
    } catch (SettingsException e) {
      return reportInvalidSettings(e, /* quoteValues= */ check && !noValues);
    }
    if (check) {
      List<String> hostProblems =
          settings.data().isPresent()
              ? DatasetControlAndMonitoring.findHostProblems(settings)
              : List.of();
      if (!hostProblems.isEmpty()) {
        hostProblems.forEach(reason -> printError(file + ": " + reason));
        return ExitCode.CONFIGURATION;
      }
      printCheckResult(settings, file);
      return ExitCode.OK;
    }
    return background && !DetachedDaemonLauncher.isBackgroundDaemonProcess()
        ? startDaemonInBackground(settings.control().socket(), /* awaitLeadership= */ false)
        : runDaemon(settings, file);
  }

  /**
   * Prints the result of {@code ssyncd --check} for a valid configuration file: first the warnings,
   * then a verdict such as "lb1 is fine".
   *
   * <p>A check that could not run, for example because DNS timed out, is printed as a note instead
   * of a warning. Notes do not change the verdict, because scripts may match its text.
   */
  static void printCheckResult(Settings settings, Path file) {
    HostRequirementsCheck setup = new HostRequirementsCheck(settings);
    boolean fine = true;
    for (Warning each :
        collectStartupWarnings(
            settings, FilePermissionMonitor.forConfigCheck(settings, file), setup.warnings())) {
      boolean note = HostWarning.NOT_CHECKED.matches(each);
      printError((note ? "note: " : "warning: ") + each.text());
      fine &= note;
    }
    String verdict = fine ? " is fine" : " can start, but has warnings";
    System.out.println(file + ": " + settings.node().name() + verdict);
    System.out.println(TerminalEscaper.escape(setup.summarizeConfiguration()));
  }

  private int startDaemonInBackground(Path socket, boolean awaitLeadership)
      throws InterruptedException {
    String[] args = spec.commandLine().getParseResult().originalArgs().toArray(String[]::new);
    return new DetachedDaemonLauncher(socket, logFile, awaitLeadership, System.err).start(args);
  }

  private static List<Warning> collectStartupWarnings(
      Settings settings, FilePermissionMonitor permissionMonitor, List<Warning> setupWarnings) {
    return Stream.of(settings.warnings(), permissionMonitor.warnings(), setupWarnings)
        .flatMap(List::stream)
        .toList();
  }

  private static int runDaemon(Settings settings, @Nullable Path configFile)
      throws InterruptedException {
    try {
      // The native libraries and the lock file need space, even if a shared directory has filled
      // the disk.
      new DiskReserve(settings.node().log().directory()).makeRoom(8 << 20);
    } catch (IOException e) {
      logger().warn("Cannot write to the data directory, so the start may fail: {}", e.toString());
    }
    NativeLibraryCheck.findProblem().ifPresent(problem -> logger().error("{}", problem));
    FilePermissionMonitor files = FilePermissionMonitor.forDaemon(settings, configFile);
    // Check that the configuration file's settings, such as member addresses, work on this host. A
    // daemon started without a file needs no check, because it takes its address from the host's
    // own interfaces.
    List<Warning> setup =
        configFile == null ? List.of() : new HostRequirementsCheck(settings).warnings();
    for (Warning warning : collectStartupWarnings(settings, files, setup)) {
      logger().warn("{}: {}", warning.code(), warning.text());
      if (DetachedDaemonLauncher.isBackgroundDaemonProcess()) {
        printError("ssyncd: warning: " + warning.text());
      }
    }
    SmallHeapTrimmer.start();
    try {
      return new DaemonRunner(settings, files, /* setsProcessName= */ true, change -> {}).run();
    } catch (IOException | LogRefusedException | IllegalArgumentException e) {
      return reportStartFailure(
          isTransientStartupFailure(e)
                  || isTransientStartupFailure(e.getCause())
                  || DiskErrors.isCausedByDiskError(e)
              ? ExitCode.TRY_AGAIN
              : ExitCode.CONFIGURATION,
          "Member " + settings.node().name() + " cannot start: " + ErrorText.describe(e));
    }
  }

  private static int reportStartFailure(int exitCode, String message) {
    String reason = CorruptLogRecoveryAdvice.withDaemonCommand(message);
    logger().error("{}", reason);
    if (DetachedDaemonLauncher.isBackgroundDaemonProcess()) {
      // "ssyncd -d" started this daemon in the background and is waiting for it. Also write the
      // error to standard error, so that the waiting process can show it to the operator.
      printError("ssyncd: " + reason);
    }
    return exitCode;
  }

  /** Prints one line to standard error, escaping any control characters. */
  private static void printError(String text) {
    System.err.println(TerminalEscaper.escape(text));
  }

  /**
   * Returns whether a start failure may be temporary, in which case systemd should retry. These
   * failures count as temporary:
   *
   * <ul>
   *   <li>An IP address or DNS is not available yet, as during boot.
   *   <li>Another daemon still holds the data directory or the socket.
   *   <li>The file system reports an error, such as a full or read-only disk.
   * </ul>
   *
   * <p>A missing file or denied access counts as permanent.
   */
  private static boolean isTransientStartupFailure(@Nullable Throwable cause) {
    return cause instanceof BindException
        || cause instanceof UnknownHostException
        || (cause != null && cause.getClass() == FileSystemException.class);
  }

  private static Logger logger() {
    return LoggerFactory.getLogger(Main.class);
  }
}
