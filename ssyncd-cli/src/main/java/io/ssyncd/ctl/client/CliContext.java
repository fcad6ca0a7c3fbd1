package io.ssyncd.ctl.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.cli.response.ProgressUpdate;
import io.ssyncd.cli.response.RecordResponses.ListingResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.ctl.terminal.Terminal;
import io.ssyncd.ctl.terminal.TerminalProgressLine;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The global options and streams of one {@code ssyncdctl} invocation. Commands use it to send
 * requests to the daemon and to print. Standard output carries only the result; errors, prompts and
 * progress go to standard error.
 */
public final class CliContext {
  /**
   * How long to wait for the next data from the daemon. The daemon itself waits at most 10 s for
   * the cluster.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /**
   * The timeout for long-running requests. Writing one farm or table can take five minutes, and
   * many writes may be queued.
   */
  private static final Duration LONG_TIMEOUT = Duration.ofHours(1);

  /**
   * Supplies the {@link CliContext} to subcommands. The root command implements this interface,
   * because it parses the global options.
   */
  public interface Provider {
    /**
     * Returns the global options and streams of this ssyncdctl invocation. Call this method only
     * after the command line has been parsed.
     */
    CliContext context();
  }

  public enum Format {
    TEXT,
    JSON;

    /** Returns the output format's name in lower case, as typed after {@code --output}. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private final Path socket;
  private final Format format;
  private final PrintStream out;
  private final PrintStream err;
  private final Terminal terminal;

  public CliContext(
      Path socket, Format format, PrintStream out, PrintStream err, Terminal terminal) {
    this.socket = socket;
    this.format = format;
    this.out = out;
    this.err = err;
    this.terminal = terminal;
  }

  public boolean isJsonOutput() {
    return format == Format.JSON;
  }

  /**
   * Returns whether the output is text on a terminal, which a person rather than a script reads.
   */
  public boolean isInteractive() {
    return terminal.stdoutIsTerminal() && !isJsonOutput();
  }

  public PrintStream err() {
    return err;
  }

  /**
   * Returns a control socket request for the named command. The caller adds the command's
   * arguments.
   */
  public static ObjectNode newRequest(String commandName) {
    return JsonNodeFactory.instance.objectNode().put("verb", commandName);
  }

  /** Streamed items are discarded. */
  public DaemonResponse sendRequest(ObjectNode request) throws ControlException {
    return sendRequest(request, item -> {});
  }

  /** Sends a request, and gives up sooner than usual if the given time is shorter. */
  public DaemonResponse sendRequestWithin(ObjectNode request, Duration limit)
      throws ControlException {
    return ControlClient.sendRequest(
        socket,
        request,
        limit.compareTo(TIMEOUT) < 0 ? limit : TIMEOUT,
        /* body= */ null,
        item -> {});
  }

  /**
   * Sends a request to the daemon and waits for its result.
   *
   * @param items receives each item that the daemon streams before the result, such as one session
   *     of a listing; called on the caller's thread
   */
  public DaemonResponse sendRequest(ObjectNode request, ControlClient.ItemListener items)
      throws ControlException {
    return ControlClient.sendRequest(socket, request, TIMEOUT, /* body= */ null, items);
  }

  /**
   * Sends a request with a long timeout, and shows a progress line on the terminal until the
   * response arrives.
   *
   * @param activity the label of the progress line
   */
  public DaemonResponse sendLongRunningRequest(ObjectNode request, String activity)
      throws ControlException {
    try (TerminalProgressLine unused = startProgress(activity)) {
      return ControlClient.sendRequest(socket, request, LONG_TIMEOUT, /* body= */ null, item -> {});
    }
  }

  public DaemonResponse sendRequestAndShowProgress(ObjectNode request, String progressLabel)
      throws ControlException {
    try (TerminalProgressLine progress = startProgress(progressLabel)) {
      return sendRequest(
          request,
          item -> progress.setDetail(ResponseJson.read(item, ProgressUpdate.class).step()));
    }
  }

  /**
   * Sends a request and a file's contents to the daemon. Waits for the result with a long timeout.
   *
   * @param activity the label of the progress line that the terminal shows during the wait
   */
  public DaemonResponse upload(ObjectNode request, Path body, String activity)
      throws ControlException {
    try (TerminalProgressLine unused = startProgress(activity)) {
      return ControlClient.sendRequest(socket, request, LONG_TIMEOUT, body, item -> {});
    }
  }

  /**
   * Starts a one-line progress indicator, which is visible only on a terminal. The caller must
   * close it.
   *
   * @param activity the label that names the running operation
   */
  public TerminalProgressLine startProgress(String activity) {
    return new TerminalProgressLine(err, terminal, activity);
  }

  /**
   * Asks the operator for confirmation and returns whether to proceed. The prompt goes to standard
   * error, because a program may read standard output. Returns true without asking if standard
   * input is not a terminal.
   *
   * @param question the prompt, without the "[y/N]" suffix
   */
  public boolean confirm(String question, String messageIfDeclined) {
    if (!Terminal.current().stdinIsTerminal()) {
      return true;
    }
    err.print(TerminalEscaper.escape(question) + " [y/N] ");
    err.flush();
    String answer = readLine();
    boolean confirmed = answer != null && answer.strip().toLowerCase(Locale.ROOT).startsWith("y");
    if (!confirmed) {
      err.println(messageIfDeclined);
    }
    return confirmed;
  }

  private static @Nullable String readLine() {
    try {
      return new BufferedReader(new InputStreamReader(System.in, Charset.defaultCharset()))
          .readLine();
    } catch (IOException e) {
      return null; // A failure to read the terminal counts as "no".
    }
  }

  /**
   * Prints a result in the selected output format.
   *
   * @param renderer produces the text format
   * @return the exit code of the response
   */
  public <T extends Record> int printResponse(
      DaemonResponse response, Class<T> type, Function<T, String> renderer) {
    if (isJsonOutput()) {
      printJson(response.result());
    } else {
      printUtf8(renderer.apply(response.as(type)));
    }
    return response.exitCode();
  }

  /** Sends a request, shows the daemon's progress, and then calls {@link #printResponse}. */
  public <T extends Record> int sendAndPrint(
      ObjectNode request, String progressLabel, Class<T> type, Function<T, String> renderer)
      throws ControlException {
    return printResponse(sendRequestAndShowProgress(request, progressLabel), type, renderer);
  }

  /** Prints a line on standard error. The caller must escape untrusted text. */
  public void printNotice(String line) {
    err.println(line);
  }

  public void printBytes(byte[] bytes) {
    out.write(bytes, 0, bytes.length);
  }

  /**
   * Prints each character as one ISO-8859-1 byte. Session keys are raw bytes stored in this
   * encoding, so they are printed unchanged.
   */
  public void printLatin1(String text) {
    printBytes(text.getBytes(StandardCharsets.ISO_8859_1));
  }

  public void printUtf8(String text) {
    printBytes(text.getBytes(StandardCharsets.UTF_8));
  }

  /** Prints like the legacy C++ ssyncdctl, which adds a newline to every non-empty response. */
  public void printInLegacyFormat(String text) {
    if (!text.isEmpty()) {
      printLatin1(text + "\n");
    }
  }

  /**
   * Prints {@code terminalText} on a terminal. Otherwise prints the wording of the legacy C++
   * ssyncdctl, which existing scripts expect.
   */
  public void printLegacyOrTerminalText(String legacyText, String terminalText) {
    if (isInteractive()) {
      printUtf8(terminalText + "\n");
    } else {
      printInLegacyFormat(legacyText);
    }
  }

  public void printJson(ObjectNode document) {
    printUtf8(JsonText.serialize(document) + "\n");
  }

  /**
   * Prints a JSON document after adding the field {@code "version": 1}, the version of the output
   * format. Use this method for daemon responses that lack the field.
   */
  public void printJsonWithFormatVersion(ObjectNode document) {
    printJson(document.put("version", 1));
  }

  public void flush() {
    out.flush();
  }

  public void warnIfSecretSessionKeysSkipped(JsonNode result) {
    if (ResponseJson.read(result, ListingResponse.class).secretsSkipped()) {
      err.println(
          "ssyncdctl: Secret session keys were not searched. Only root and the group in"
              + " control.secrets may search them.\n"
              + "Any user can search by the hidden-... name that ssyncdctl show prints in place of"
              + " such a key.");
    }
  }

  /**
   * Prints the daemon's warning that its records may be behind, if there is one. The warning is
   * removed from the result, because it is not part of the JSON output.
   */
  public void warnIfReplicaMayBeBehind(DaemonResponse response) {
    JsonNode notice = response.result().remove("notice");
    if (notice != null) {
      err.println("ssyncdctl: warning: " + notice.asText());
    }
  }

  /** Prints a failure on standard error and, in the JSON format, on standard output too. */
  public void printError(ControlException failure) {
    if (isJsonOutput()) {
      printJson(
          JsonNodeFactory.instance
              .objectNode()
              .put("version", 1)
              .put("error", failure.errorCode())
              .put("text", failure.getMessage()));
    }
    // Escape control characters in the error message before printing it. The message may quote
    // untrusted text from other members, from a master running the legacy C++ ssyncd, or from
    // pound.cfg.
    String text = String.valueOf(failure.getMessage());
    err.println(
        "ssyncdctl: "
            + text.lines().map(TerminalEscaper::escape).collect(Collectors.joining("\n")));
  }
}
