package io.ssyncd.ctl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.Complaint;
import io.ssyncd.cli.Foreign;
import io.ssyncd.daemon.Version;
import io.ssyncd.daemon.control.Exit;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;

/** {@code ssyncdctl}: asks the daemon of this host, through its control socket. */
@Command(
    name = "ssyncdctl",
    versionProvider = Version.class,
    sortOptions = false,
    description = {"Inspects and controls the ssyncd daemon on this host.", ""},
    footer = {
      "",
      "Examples:",
      "  ssyncdctl status                         show whether a failover is safe",
      "  ssyncdctl count http                     count sessions by farm and service",
      "  ssyncdctl write http shop                restore farm shop into Pound",
      "  ssyncdctl switch master                  make this member the leader",
      "  ssyncdctl member add lb4 10.0.0.4:7777   add a fourth balancer",
      "  ssyncdctl help write                     explain one command",
      "",
      "Exit codes: status and health exit with 0 if healthy, 1 if degraded, 2 without",
      "a quorum, 3 if the daemon is not running, and 4 if the state is unknown. Other",
      "commands exit with 0 on success, 64 on wrong usage, 65 if refused, 69 if the",
      "daemon is not running, 75 if you should retry later, and 77 if permission is",
      "denied."
    })
public final class Main implements Runnable {
  /** A daemon waits for the cluster for 10 s at most before it answers. */
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /** A write of one farm or table takes five minutes at most; there may be many, and a queue. */
  private static final Duration LONG_PATIENCE = Duration.ofHours(1);

  /** What an answer looks like. */
  enum Format {
    TEXT,
    JSON;

    /** As it is typed, and offered by completion. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Option(
      names = "--socket",
      paramLabel = "PATH",
      scope = ScopeType.INHERIT,
      defaultValue = "${env:SSYNCD_SOCKET:-/run/ssyncd/ssyncd.sock}",
      description =
          "The daemon's control socket (default: $SSYNCD_SOCKET, or else ${DEFAULT-VALUE}).")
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
  @SuppressWarnings("UnusedVariable") // picocli acts on it
  private boolean help;

  @Option(
      names = {"-V", "--version"},
      versionHelp = true,
      description = "Print the version.")
  @SuppressWarnings("UnusedVariable") // picocli acts on it
  private boolean version;

  @Spec private CommandSpec spec = CommandSpec.create();

  private final PrintStream out;
  private final PrintStream err;
  private final Terminal terminal;

  Main(PrintStream out, PrintStream err, Terminal terminal) {
    this.out = out;
    this.err = err;
    this.terminal = terminal;
  }

  /** Runs one verb and exits with its code. */
  public static void main(String[] args) {
    int exit = run(System.out, System.err, args);
    System.out.flush();
    System.exit(exit);
  }

  /**
   * Runs one verb.
   *
   * @param out takes the answer, and nothing else
   * @param err takes errors and reports
   * @return the exit code
   */
  static int run(PrintStream out, PrintStream err, String... args) {
    return run(Terminal.own(), out, err, args);
  }

  static int run(Terminal terminal, PrintStream out, PrintStream err, String... args) {
    Main main = new Main(out, err, terminal);
    CommandLine line = main.commandLine(Topic.of(args));
    line.setExecutionExceptionHandler(
        (e, command, result) -> {
          if (e instanceof ControlException refused) {
            main.fail(refused);
            return refused.exit();
          }
          throw e;
        });
    return line.execute(args);
  }

  /** The tool with all its verbs, for what tells of it: manual pages, completion. */
  public static CommandLine commandLine() {
    return new Main(System.out, System.err, Terminal.own()).commandLine(Topic.of());
  }

  /** What one can want to do, in words, and the verbs for it, both in the order of the help. */
  public static Map<String, List<String>> topics() {
    Map<String, List<String>> topics = new LinkedHashMap<>();
    for (Topic topic : Topic.values()) {
      topics.put(topic.words(), topic.verbs());
    }
    return topics;
  }

  private CommandLine commandLine(List<Class<?>> verbs) {
    CommandLine line = new CommandLine(this);
    verbs.forEach(line::addSubcommand);
    line.setCaseInsensitiveEnumValuesAllowed(true);
    // @FILE would read a file, and errors would show it to who may run this by sudo only.
    line.setExpandAtFiles(false);
    line.setOut(new PrintWriter(out, true, StandardCharsets.UTF_8));
    line.setErr(new PrintWriter(err, true, StandardCharsets.UTF_8));
    line.setColorScheme(Colours.scheme());
    line.setParameterExceptionHandler(new Complaint());
    if (verbs.size() > 1) {
      TopicList.in(line); // one verb alone is in no list
    }
    exitCodes(line);
    return line;
  }

  private static void exitCodes(CommandLine line) {
    line.getCommandSpec().exitCodeOnInvalidInput(Exit.USAGE);
    line.getCommandSpec().exitCodeOnExecutionException(Exit.INTERNAL);
    line.getSubcommands().values().forEach(Main::exitCodes);
  }

  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "a command is required");
  }

  boolean json() {
    return format == Format.JSON;
  }

  PrintStream err() {
    return err;
  }

  /** A request that says only its verb; add to it what the verb needs. */
  static ObjectNode request(String verb) {
    return JsonNodeFactory.instance.objectNode().put("verb", verb);
  }

  Answer ask(ObjectNode request, ControlClient.Items items) throws ControlException {
    return ControlClient.ask(socket, request, PATIENCE, items);
  }

  /**
   * Asks for what takes as long as it takes.
   *
   * @param what is done, for who waits at a terminal
   */
  Answer askPatiently(ObjectNode request, String what) throws ControlException {
    try (Progress unused = progress(what)) {
      return ControlClient.ask(socket, request, LONG_PATIENCE, item -> {});
    }
  }

  /** The same of what tells how far it is: items with a {@code step}. */
  Answer askForSteps(ObjectNode request, String what) throws ControlException {
    try (Progress progress = progress(what)) {
      return ask(request, item -> progress.at(item.path("step").asText()));
    }
  }

  /** Asks, and sends a file behind the request; takes as long as it takes. */
  Answer send(ObjectNode request, Path body, String what) throws ControlException {
    try (Progress unused = progress(what)) {
      return ControlClient.ask(socket, request, LONG_PATIENCE, body, item -> {});
    }
  }

  /** Shows that something goes on, if somebody can see it. */
  Progress progress(String what) {
    return new Progress(err, terminal, what);
  }

  void flush() {
    out.flush();
  }

  Answer ask(ObjectNode request) throws ControlException {
    return ask(request, item -> {});
  }

  /** Prints characters as bytes, one each: session keys come so. */
  void print(String text) {
    print(text.getBytes(StandardCharsets.ISO_8859_1));
  }

  /** Prints bytes as they are. */
  void print(byte[] bytes) {
    out.write(bytes, 0, bytes.length);
  }

  /** Prints names, which are text in UTF-8. */
  void printUtf8(String text) {
    print(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Whether a person reads the answer, and not a script that compares it. */
  boolean isRead() {
    return terminal.out() && !json();
  }

  /** The old tool ends every answer that is not empty with one more newline. */
  void printOld(String answer) {
    if (!answer.isEmpty()) {
      print(answer + "\n");
    }
  }

  /** Says to scripts what the old tool said, and the same to people in plain words. */
  void print(String old, String plain) {
    if (isRead()) {
      printUtf8(plain + "\n");
    } else {
      printOld(old);
    }
  }

  /** Says of an answer that it is not about all keys, if it is not. */
  void saySkipped(JsonNode answer) {
    if (answer.path("secretsSkipped").asBoolean()) {
      err.println(
          "ssyncdctl: Secret session keys were not searched. Only root and the group in"
              + " control.secrets may search them.\n"
              + "Any user can search by the hidden-... name that ssyncdctl show prints in place of"
              + " such a key.");
    }
  }

  void printJson(ObjectNode document) {
    printUtf8(JsonText.of(document) + "\n");
  }

  /**
   * Prints an answer as it is wanted.
   *
   * @param text makes the text for people
   * @return the exit code
   */
  int print(Answer answer, Function<JsonNode, String> text) {
    if (json()) {
      printJson(answer.result());
    } else {
      printUtf8(text.apply(answer.result()));
    }
    return answer.exit();
  }

  private void fail(ControlException refused) {
    if (json()) {
      printJson(
          JsonNodeFactory.instance
              .objectNode()
              .put("version", 1)
              .put("error", refused.code())
              .put("text", refused.getMessage()));
    }
    // The daemon passes on what others told it: peers, an old master, pound.cfg.
    String text = String.valueOf(refused.getMessage());
    err.println("ssyncdctl: " + text.lines().map(Foreign::shown).collect(Collectors.joining("\n")));
  }
}
