package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.CliCall;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.CliResponse;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Serves one connection as HAProxy's admin socket would. Not thread-safe. */
final class ClientSession implements CommandReader.Input {
  /** From this release on, a line of several commands gets one prompt. */
  private static final String ONE_PROMPT_SINCE = "3.2";

  private static final Pattern TIMEOUT = Pattern.compile("(\\d{1,6})(s|m|h|d|)");

  private final ClientConnection client;
  private final LocalHaproxy haproxy;
  private final ClusterCommands cluster;

  /** The accepted commands that set a mode, by their first two words. */
  private final Map<String, CliCommand> modes = new LinkedHashMap<>();

  private boolean prompts;
  private boolean interactive;
  private boolean reportedSlowCommit;

  ClientSession(ClientConnection client, LocalHaproxy haproxy, ClusterCommands cluster) {
    this.client = client;
    this.haproxy = haproxy;
    this.cluster = cluster;
  }

  @Override
  public int read() throws IOException {
    return client.read();
  }

  @Override
  public void onPayloadLine() {
    if (prompts && !client.hasInput()) {
      client.write("+ ");
    }
  }

  void run() throws IOException, InterruptedException {
    CommandReader reader = new CommandReader(this);
    try {
      for (List<CliCommand> line = reader.next(); line != null; line = reader.next()) {
        boolean promptsEach = line.size() > 1 && prompts && !haproxy.isAtLeast(ONE_PROMPT_SINCE);
        for (Iterator<CliCommand> rest = line.iterator(); rest.hasNext(); ) {
          CliCommand command = rest.next();
          if (command.startsWith("quit")) {
            return;
          }
          execute(command);
          client.write(prompts && (promptsEach || !rest.hasNext()) ? "\n> " : "\n");
        }
        if (!interactive && !client.hasInput()) {
          return;
        }
      }
    } catch (RefusedCommandException e) {
      refuse(e);
      client.write("\n");
    }
  }

  private void execute(CliCommand command) throws InterruptedException {
    try {
      if (command.words().isEmpty()) {
        return;
      } else if (command.startsWith("prompt")) {
        setPrompt(command);
      } else if (command.startsWith("set timeout cli")) {
        setTimeout(command.word(3));
      } else {
        dispatch(new CliCall(command, client.user(), List.copyOf(modes.values())));
      }
    } catch (RefusedCommandException e) {
      refuse(e);
    } catch (IOException e) {
      note(
          "error",
          "The command has failed, and nothing was committed. HAProxy's own socket is not usable: "
              + e.getMessage());
    }
  }

  private void dispatch(CliCall call)
      throws IOException, InterruptedException, RefusedCommandException {
    CliCommand command = call.command();
    CommandType type = CommandType.of(command);
    if (type == CommandType.REFUSED) {
      throw new RefusedCommandException("ssyncd does not replicate it");
    } else if (type == CommandType.READING || type == CommandType.MODE) {
      boolean silent = haproxy.relay(call, client);
      if (type == CommandType.MODE && silent) {
        modes.put(
            command.word(0) + (command.startsWith("set") ? " " + command.word(1) : ""), command);
      }
    } else if (modes.containsKey("operator") || modes.containsKey("user")) {
      client.write(prefix("error") + "Permission denied\n");
    } else {
      reportedSlowCommit = false;
      CliResponse response = cluster.execute(type, call, this::onSlowCommit);
      String text = response.haproxy();
      client.write(
          text.isEmpty() || text.endsWith("\n") || response.notes().isEmpty() ? text : text + "\n");
      response.notes().forEach(each -> note("warning", each));
    }
  }

  /** socat would exit silently before the outcome, which looks like success. */
  private void onSlowCommit() {
    if (!reportedSlowCommit && client.hasInputEnded()) {
      reportedSlowCommit = true;
      note("warning", "The commit is slow. If no empty line follows, its outcome is unknown.");
    }
  }

  private void setPrompt(CliCommand command) {
    List<String> words = command.words();
    if (words.contains("n") || words.contains("i") || words.contains("p")) {
      prompts = words.contains("p");
      interactive = !words.contains("n");
    } else {
      prompts = !prompts || words.contains("timed");
      interactive = prompts;
    }
  }

  private void setTimeout(String text) {
    Matcher time = TIMEOUT.matcher(text);
    if (!time.matches() || Long.parseLong(time.group(1)) == 0) {
      client.write(prefix("error") + "Invalid timeout value.\n");
      return;
    }
    ChronoUnit unit =
        switch (time.group(2)) {
          case "m" -> ChronoUnit.MINUTES;
          case "h" -> ChronoUnit.HOURS;
          case "d" -> ChronoUnit.DAYS;
          default -> ChronoUnit.SECONDS;
        };
    client.timeout = Duration.of(Long.parseLong(time.group(1)), unit);
  }

  private void refuse(RefusedCommandException refusal) {
    note(
        "error",
        "The command is refused, because %s. Nothing was changed. To run it on this host only, use %s."
            .formatted(refusal.getMessage(), haproxy.describeSocket()));
  }

  private void note(String severity, String text) {
    client.write(prefix(severity) + "ssyncd: " + Bytes.utf8(text).latin1() + "\n");
  }

  /** Returns what HAProxy puts before a message after {@code set severity-output}. */
  private String prefix(String severity) {
    CliCommand mode = modes.get("set severity-output");
    boolean error = severity.equals("error");
    return switch (mode == null ? "" : mode.word(2)) {
      case "number" -> error ? "[3]: " : "[4]: ";
      case "string" -> error ? "[err]: " : "[warning]: ";
      default -> "";
    };
  }
}
