package io.ssyncd.ctl.terminal;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.Main;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSocket;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that standard output matches that of the C++ ssyncdctl byte for byte, as recorded in
 * {@code 40_ctl_protocol.txt}.
 */
class LegacyOutputTest {
  private static final Pattern CAPTURED = Pattern.compile("rc=(\\d+) stdout='(.*)'$");

  @TempDir Path dir;

  @Test
  void startHttpCommandPrintsStartupMessageOnlyForFirstFarm() throws Exception {
    assertThat(
            stdout(
                (request, reply) -> reply.sendResult(0, resultWithFirstFlag(true)),
                "start",
                "http",
                "f1"))
        .isEqualTo(capturedStdout("start http f1", 0));
    assertThat(
            stdout(
                (request, reply) -> reply.sendResult(0, resultWithFirstFlag(false)),
                "start",
                "http",
                "f2"))
        .isEqualTo("http farm added\n");
  }

  @Test
  void showHttpCommandMatchesLegacyOutput() throws Exception {
    ObjectNode item =
        JsonNodeFactory.instance
            .objectNode()
            .put("kind", "http")
            .put("scope", "f1")
            .put("listener", 0)
            .put("service", 0)
            .put("key", "alpha")
            .put("backend", 0)
            .put("address", "10.0.0.1")
            .put("lastAccessMs", 1795230000_000L);
    assertThat(
            stdout(
                (request, reply) -> {
                  reply.sendItem(item);
                  reply.sendResult(0, empty());
                },
                "show",
                "http"))
        .isEqualTo(capturedStdout("show http", 0));
  }

  @Test
  void showHttpCommandPrintsBinaryKeyUnchanged() throws Exception {
    ObjectNode item =
        JsonNodeFactory.instance
            .objectNode()
            .put("scope", "f1")
            .put("key", new String(new byte[] {(byte) 0xc3, (byte) 0xff, 'z'}, "ISO-8859-1"))
            .put("address", "10.0.0.1");
    assertThat(
            stdout(
                (request, reply) -> {
                  reply.sendItem(item);
                  reply.sendResult(0, empty());
                },
                "show",
                "http"))
        .contains("Session: \u00c3\u00ffz [ 0 ] >> 10.0.0.1\n");
  }

  @Test
  void countHttpCommandMatchesLegacyOutput() throws Exception {
    ObjectNode item = JsonNodeFactory.instance.objectNode().put("scope", "f1");
    item.putArray("services").addObject().put("listener", 0).put("service", 0).put("count", 1);
    assertThat(
            stdout(
                (request, reply) -> {
                  reply.sendItem(item);
                  reply.sendResult(0, empty());
                },
                "count",
                "http"))
        .isEqualTo(capturedStdout("count http", 0));
  }

  @Test
  void showModeCommandMatchesLegacyOutput() throws Exception {
    assertThat(
            stdout(
                (request, reply) -> reply.sendResult(0, empty().put("mode", "master")),
                "show",
                "mode"))
        .isEqualTo(capturedStdout("show mode", 0));
  }

  @Test
  void outputMatchesLegacyToolWhenCommandReturnsNoRecords() throws Exception {
    ControlRequestDispatcher done =
        (request, reply) -> reply.sendResult(0, resultWithFirstFlag(true));
    assertThat(stdout(done, "start", "recent")).isEqualTo(capturedStdout("start recent", 0));
    assertThat(stdout(done, "clear", "http", "--yes")).isEqualTo(capturedStdout("clear http", 0));
    assertThat(stdout(done, "clear", "recent", "--yes"))
        .isEqualTo(capturedStdout("clear recent", 0));
    assertThat(stdout(done, "show", "recent")).isEqualTo(capturedStdout("show recent", 0));
    assertThat(stdout(done, "count", "recent")).isEqualTo(capturedStdout("count recent", 0));
    assertThat(stdout(done, "quit")).isEmpty();
  }

  @Test
  void stopCommandMatchesLegacyOutput() throws Exception {
    ControlRequestDispatcher ran =
        (request, reply) -> reply.sendResult(0, resultWithFirstFlag(false));
    ControlRequestDispatcher none =
        (request, reply) -> reply.sendResult(0, resultWithFirstFlag(true));
    assertThat(stdout(ran, "stop", "recent")).isEqualTo(capturedStdout("stop recent", 0));
    assertThat(stdout(none, "stop", "recent")).isEqualTo(capturedStdout("stop recent", 1));
    assertThat(stdout(ran, "stop", "http", "f1")).isEqualTo(capturedStdout("stop http f1", 0));
    assertThat(stdout(none, "stop", "http", "f1")).isEqualTo("http sync service not running\n\n");
  }

  @Test
  void failedStartPrintsLegacyErrorText() throws Exception {
    ControlRequestDispatcher refused =
        (request, reply) -> reply.sendError(ExitCode.TRY_AGAIN, "no majority");
    assertThat(stdout(refused, "start", "http", "f1"))
        .isEqualTo("error adding http farm listener\n");
    assertThat(stdout(refused, "start", "recent")).isEmpty();
    assertThat(stdout(refused, "-o", "json", "start", "http", "f1")).startsWith("{\"version\":1,");
  }

  @Test
  void writeCommandMatchesLegacyOutput() throws Exception {
    ControlRequestDispatcher good =
        (request, reply) -> reply.sendResult(0, empty().put("result", "ok"));
    ControlRequestDispatcher bad =
        (request, reply) -> reply.sendResult(ExitCode.REFUSED, empty().put("result", "refused"));
    assertThat(stdout(good, "write", "http")).isEqualTo(capturedStdout("write http", 0));
    assertThat(stdout(good, "write", "recent")).isEqualTo(capturedStdout("write recent", 0));
    assertThat(stdout(bad, "write", "http")).isEqualTo("error writing http session data\n");
    assertThat(stdout(bad, "write", "recent", "table", "T"))
        .isEqualTo("writing dataerror writing recent data\n");
  }

  /**
   * A lagging member lacks some committed records, so its write is incomplete even if it wrote
   * every record in its replica.
   */
  @Test
  void writeCommandPrintsErrorWhenMemberIsLagging() throws Exception {
    ObjectNode behind = empty().put("result", "partial");
    behind.putArray("errors").add("not all that this node knew: it holds entry 5");
    ControlRequestDispatcher partial =
        (request, reply) -> reply.sendResult(ExitCode.REFUSED, behind);
    assertThat(stdout(partial, "write", "http", "--last-known"))
        .isEqualTo("error writing http session data\n");
    assertThat(stdout(partial, "write", "recent", "--last-known"))
        .isEqualTo("writing dataerror writing recent data\n");
  }

  @Test
  void dryRunDoesNotPrintWriteSuccess() throws Exception {
    ControlRequestDispatcher dry =
        (request, reply) -> reply.sendResult(0, empty().put("result", "ok").put("dryRun", true));
    assertThat(stdout(dry, "write", "all", "--dry-run")).isEmpty();
  }

  @Test
  void writeAllCommandReportsHttpAndXtRecentResultsSeparately() throws Exception {
    ObjectNode half = empty().put("result", "partial");
    half.putArray("errors").add("http f1: nobody listens");
    half.putObject("errorsByKind").put("http", 1);
    assertThat(stdout((request, reply) -> reply.sendResult(ExitCode.REFUSED, half), "write", "all"))
        .isEqualTo("error writing http session data\nwriting datarecent data written correclty\n");
  }

  @Test
  void failedCommandPrintsToStandardErrorAndSetsExitCode() throws Exception {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    String socket = dir.resolve("absent.sock").toString();
    assertThat(run(Terminal.current(), out, err, "--socket", socket, "write", "http"))
        .isEqualTo(ExitCode.ABSENT);
    assertThat(run(Terminal.current(), out, err, "--socket", socket, "status"))
        .isEqualTo(ExitCode.NOT_RUNNING);
    assertThat(run(Terminal.current(), out, err, "no-such-verb")).isEqualTo(ExitCode.USAGE);
    assertThat(out.toString(StandardCharsets.UTF_8)).isEmpty();
    assertThat(err.toString(StandardCharsets.UTF_8)).contains("is not running here");

    assertThat(run(Terminal.current(), out, err, "--socket", socket, "-o", "json", "status"))
        .isEqualTo(ExitCode.NOT_RUNNING);
    assertThat(out.toString(StandardCharsets.UTF_8))
        .isEqualTo("{\"version\":1,\"error\":\"not-running\"}\n");
  }

  /**
   * Scripts read the {@code health} field, so the field must be present even when the daemon is
   * down.
   */
  @Test
  void healthJsonReportsNotRunningWhenDaemonIsDown() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    String socket = dir.resolve("absent.sock").toString();

    assertThat(
            run(
                Terminal.current(),
                out,
                new ByteArrayOutputStream(),
                "--socket",
                socket,
                "-o",
                "json",
                "health"))
        .isEqualTo(ExitCode.NOT_RUNNING);

    assertThat(out.toString(StandardCharsets.UTF_8))
        .isEqualTo(
            "{\"version\":1,\"health\":\"not-running\",\"error\":\"not-running\","
                + "\"warnings\":[]}\n");
  }

  @Test
  void recordCommandsAcceptTableNameWithOrWithoutTableKeyword() throws Exception {
    for (String command : List.of("show", "count", "clear", "write")) {
      List<String> requestedScopes = new ArrayList<>();
      ControlRequestDispatcher daemon =
          (request, reply) -> {
            requestedScopes.add(request.path("scope").asText());
            reply.sendResult(ExitCode.OK, empty().put("result", "ok"));
          };
      stdout(daemon, command, "recent", "table", "T1");
      stdout(daemon, command, "recent", "T1");
      stdout(daemon, command, "http", "f1");
      assertThat(requestedScopes).as(command).containsExactly("T1", "T1", "f1");
    }
  }

  /**
   * Under sudo, expanding an argument as a file name would reveal files that the caller may not
   * read.
   */
  @Test
  void argumentStartingWithAtSignIsNotReadAsFile() throws Exception {
    Path secret = Files.writeString(dir.resolve("secret"), "root:hash\n");
    ByteArrayOutputStream err = new ByteArrayOutputStream();
    int exit =
        run(
            Terminal.current(),
            new ByteArrayOutputStream(),
            err,
            "show",
            "http",
            "f1",
            "@" + secret);
    assertThat(exit).isEqualTo(ExitCode.USAGE);
    assertThat(err.toString(StandardCharsets.UTF_8)).doesNotContain("root:hash");
  }

  @Test
  void legacyCommandsPrintFullSentencesWhenOutputIsATerminal() throws Exception {
    ControlRequestDispatcher done =
        (request, reply) -> reply.sendResult(0, resultWithFirstFlag(true).put("result", "ok"));
    assertThat(terminalOutput(done, "start", "http", "f1"))
        .isEqualTo("Started replicating farm f1.\n");
    assertThat(terminalOutput(done, "start", "recent"))
        .isEqualTo("Started replicating all tables.\n");
    assertThat(terminalOutput(done, "stop", "recent"))
        .isEqualTo("Replication of all tables was already stopped.\n");
    assertThat(terminalOutput(done, "count", "http"))
        .isEqualTo("ssyncdctl: The cluster holds no HTTP sessions.\n");
    assertThat(terminalOutput(done, "show", "http", "f1"))
        .isEqualTo("ssyncdctl: The cluster holds no records of farm f1.\n");
    assertThat(terminalOutput(done, "write", "all")).startsWith("ok: ").doesNotContain("correclty");
    assertThat(terminalOutput(done, "-o", "json", "count", "http")).startsWith("{").endsWith("}\n");
  }

  /**
   * Runs ssyncdctl as if on a terminal and returns its combined standard output and standard error.
   */
  private String terminalOutput(ControlRequestDispatcher daemon, String... command)
      throws IOException {
    ByteArrayOutputStream both = new ByteArrayOutputStream();
    run(Terminal.parse("12", Map.of()), daemon, both, both, command);
    return both.toString(StandardCharsets.UTF_8);
  }

  private String stdout(ControlRequestDispatcher daemon, String... command) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    run(Terminal.current(), daemon, out, new ByteArrayOutputStream(), command);
    return out.toString(StandardCharsets.ISO_8859_1);
  }

  private void run(
      Terminal terminal,
      ControlRequestDispatcher daemon,
      ByteArrayOutputStream out,
      ByteArrayOutputStream err,
      String... command)
      throws IOException {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket =
        new ControlSocket(
            path, PosixFilePermissions.fromString("rw-------"), Optional.empty(), daemon)) {
      socket.start();
      String[] args = new String[command.length + 2];
      args[0] = "--socket";
      args[1] = path.toString();
      System.arraycopy(command, 0, args, 2, command.length);
      run(terminal, out, err, args);
    }
  }

  private static int run(
      Terminal terminal, ByteArrayOutputStream out, ByteArrayOutputStream err, String... args) {
    return Main.run(
        terminal,
        new PrintStream(out, true, StandardCharsets.UTF_8),
        new PrintStream(err, true, StandardCharsets.UTF_8),
        args);
  }

  private static ObjectNode resultWithFirstFlag(boolean first) {
    return empty().put("first", first);
  }

  private static ObjectNode empty() {
    return JsonNodeFactory.instance.objectNode();
  }

  /**
   * Returns the standard output that the C++ ssyncdctl printed for the n-th recorded call of a
   * command, counting from 0.
   */
  private static String capturedStdout(String command, int n) throws IOException {
    try (InputStream in =
        LegacyOutputTest.class.getResourceAsStream("/vectors/40_ctl_protocol.txt")) {
      String all = new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
      String line =
          all.lines().filter(l -> l.startsWith(command + " ")).skip(n).findFirst().orElseThrow();
      Matcher captured = CAPTURED.matcher(line);
      assertThat(captured.find()).isTrue();
      return captured.group(2).replace("\\n", "\n").replace("\\t", "\t");
    }
  }
}
