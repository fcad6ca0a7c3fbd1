package io.ssyncd.daemon;

import io.ssyncd.cli.Complaint;
import io.ssyncd.cli.Foreign;
import io.ssyncd.daemon.check.SetupCheck;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.data.OpenData;
import io.ssyncd.daemon.pair.Background;
import io.ssyncd.daemon.pair.PairOptions;
import io.ssyncd.daemon.pair.PairStart;
import io.ssyncd.daemon.pair.StartRefused;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.SettingsException;
import io.ssyncd.daemon.settings.SettingsFile;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.io.DiskErrors;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.net.BindException;
import java.net.UnknownHostException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.List;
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
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Where the process starts. */
@Command(
    name = "ssyncd",
    mixinStandardHelpOptions = true,
    versionProvider = Version.class,
    sortOptions = false,
    description = {
      "Keeps the session persistence of a load-balancer cluster alive when a balancer dies.",
      ""
    },
    footer = {
      "",
      "Examples:",
      "  ssyncd --check --config /etc/ssyncd/ssyncd.conf   what is wrong with the file",
      "  ssyncd --config /etc/ssyncd/ssyncd.conf           run, in the foreground",
      "  ssyncd demo                                       see it work, without root",
      "  ssyncd tls init --cluster prod --member lb1 ...   certificates for the members",
      "  ssyncd -d -M -p 9999                              a pair without a file",
      "  ssyncd -d -B -p 9999 -a 10.0.0.1                  and the other",
      "",
      "Exit codes: 0 stopped as asked, or with -d: it runs; 64 usage, 70 a bug,",
      "75 not now: the member's address is not this host's yet, or another daemon has it,",
      "the data directory or the control socket; 78 configuration."
    })
public final class Main implements Callable<Integer> {
  private static final String USUAL_CONFIG = "/etc/ssyncd/ssyncd.conf";

  @Option(
      names = {"-c", "--config"},
      paramLabel = "FILE",
      description = "The configuration file (" + USUAL_CONFIG + ").")
  private @Nullable Path config;

  @Option(
      names = "--check",
      description = "Check the configuration file against this host, and run nothing.")
  private boolean check;

  @Option(
      names = {"-d", "--daemon"},
      description = "In the background: returns once the control socket answers, or says why not.")
  private boolean background;

  @Option(
      names = "--log-file",
      paramLabel = "FILE",
      defaultValue = "/var/log/ssyncd/ssyncd.log",
      description = "Where it logs with -d (${DEFAULT-VALUE}).")
  private Path logFile = Path.of("");

  @Mixin private PairOptions pair = new PairOptions();

  @Spec private CommandSpec spec = CommandSpec.create();

  private Main() {}

  /** Runs the daemon and exits with its code. */
  public static void main(String[] args) {
    if (args.length > 0 && args[0].equals("demo") && System.getProperty("ssyncd.log") == null) {
      // A story is told on the terminal, not a log; to be said before logging wakes up.
      System.setProperty("ssyncd.log", "ERROR");
    }
    CommandLine line = commandLine();
    line.setExecutionExceptionHandler(
        (e, commandLine, result) -> {
          log().error("the daemon failed with an unexpected error", e);
          return Exit.INTERNAL;
        });
    System.exit(line.execute(args));
  }

  /** The daemon's command line, for what tells of it as well: manual pages, completion. */
  public static CommandLine commandLine() {
    CommandLine line = new CommandLine(new Main());
    line.addSubcommand(new DemoCommand());
    line.addSubcommand(new TlsCommand());
    line.setExpandAtFiles(false); // an error would show a file that @FILE names
    line.setParameterExceptionHandler(new Complaint());
    usage(line);
    return line;
  }

  private static void usage(CommandLine line) {
    line.getCommandSpec().exitCodeOnInvalidInput(Exit.USAGE);
    line.getSubcommands().values().forEach(Main::usage);
  }

  @Override
  public Integer call() throws InterruptedException {
    boolean wanted = pair.wanted();
    if (wanted && (config != null || check)) {
      throw pair.wrong("-M and -B are for a pair without a file, which --config would name");
    }
    if (background && check) {
      throw pair.wrong("-d runs the daemon, --check does not");
    }
    return wanted ? pair() : file(config == null ? Path.of(USUAL_CONFIG) : config);
  }

  private int pair() throws InterruptedException {
    if (background && !Background.isDaemon()) {
      return background(pair.socket(), pair.isMaster());
    }
    try {
      Optional<Settings> settings = PairStart.settings(pair, () -> ProcessName.set("ssyncd"));
      return settings.isPresent() ? run(settings.get(), null) : Exit.OK;
    } catch (StartRefused e) {
      return refused(e.exit(), String.valueOf(e.getMessage()));
    }
  }

  private int file(Path file) throws InterruptedException {
    Settings settings;
    try {
      settings = SettingsFile.read(file);
    } catch (SettingsException e) {
      e.problems().forEach(Main::say);
      return DiskErrors.isCauseOf(e) ? Exit.TRY_AGAIN : Exit.CONFIGURATION;
    }
    if (check) {
      List<String> unfit = settings.data().isPresent() ? OpenData.objections(settings) : List.of();
      if (!unfit.isEmpty()) {
        unfit.forEach(why -> say(file + ": " + why));
        return Exit.CONFIGURATION;
      }
      report(settings, file);
      return Exit.OK;
    }
    return background && !Background.isDaemon()
        ? background(settings.control().socket(), false)
        : run(settings, file);
  }

  /**
   * Prints the result of {@code --check} for a valid file. Scripts may match the verdict line, so a
   * check that could not run does not change it.
   */
  private static void report(Settings settings, Path file) {
    SetupCheck setup = new SetupCheck(settings);
    boolean fine = true;
    for (Warning each :
        warnings(settings, new TrustedFiles(settings, file, true), setup.warnings())) {
      boolean note = WarningCatalogue.NOT_CHECKED.matches(each);
      say((note ? "note: " : "warning: ") + each.text());
      fine &= note;
    }
    String verdict = fine ? " is fine" : " can start; mind the warnings";
    System.out.println(file + ": " + settings.node().name() + verdict);
    System.out.println(Foreign.shown(setup.summary()));
  }

  private int background(Path socket, boolean master) throws InterruptedException {
    String[] args = spec.commandLine().getParseResult().originalArgs().toArray(String[]::new);
    return new Background(socket, logFile, master, System.err).start(args);
  }

  private static List<Warning> warnings(
      Settings settings, TrustedFiles files, List<Warning> setup) {
    return Stream.of(settings.warnings(), files.warnings(), setup).flatMap(List::stream).toList();
  }

  private static int run(Settings settings, @Nullable Path file) throws InterruptedException {
    TrustedFiles files = new TrustedFiles(settings, file, false);
    // A pair without a file derives its addresses from this host's interfaces.
    List<Warning> setup = file == null ? List.of() : new SetupCheck(settings).warnings();
    for (Warning warning : warnings(settings, files, setup)) {
      log().warn("{}: {}", warning.code(), warning.text());
      if (Background.isDaemon()) {
        say("ssyncd: warning: " + warning.text());
      }
    }
    try {
      return new Daemon(settings, files, true).run();
    } catch (IOException | LogRefusedException | IllegalArgumentException e) {
      return refused(
          mayPass(e) || mayPass(e.getCause()) || DiskErrors.isCauseOf(e)
              ? Exit.TRY_AGAIN
              : Exit.CONFIGURATION,
          settings.node().name() + " does not start: " + e.getMessage());
    }
  }

  private static int refused(int exit, String why) {
    log().error("{}", why);
    if (Background.isDaemon()) {
      say("ssyncd: " + why); // to who waits for the start
    }
    return exit;
  }

  /** One line, whatever names of others are in it. */
  private static void say(String text) {
    System.err.println(Foreign.shown(text));
  }

  /**
   * Whether systemd has to start the daemon again. At boot an address or a name can come after it;
   * another daemon may end that has the directory or the control socket. Files fail in passing as
   * well (a full disk, one that is read-only until it is checked), but for those that the JDK has a
   * subclass for: missing, forbidden.
   */
  private static boolean mayPass(@Nullable Throwable cause) {
    return cause instanceof BindException
        || cause instanceof UnknownHostException
        || (cause != null && cause.getClass() == FileSystemException.class);
  }

  private static Logger log() {
    return LoggerFactory.getLogger(Main.class);
  }
}
