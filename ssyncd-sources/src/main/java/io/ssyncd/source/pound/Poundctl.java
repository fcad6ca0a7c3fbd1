package io.ssyncd.source.pound;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;

/**
 * Lists Pound's sessions by running {@code poundctl -X} against its control socket. The list has
 * each session's service and backend, but no last-access time. Unlike the session socket, this
 * works when Pound sends no session events, and does not disrupt other connections.
 *
 * <p>Only keys of up to {@value #MAX_KEY_BYTES} bytes are supported. Longer keys overflow a buffer
 * in poundctl 2.8a.15 and may crash it.
 */
public final class Poundctl {
  /**
   * The longest session key that poundctl can list safely. This is {@code KEY_SIZE} in the source
   * of Pound 2.8a.15.
   */
  public static final int MAX_KEY_BYTES = 127;

  /** An upper bound on the output for one session. Escaping can double the length of the key. */
  private static final long MAX_BYTES_PER_SESSION = 512;

  private static final long MAX_OVERHEAD_BYTES = 1 << 20;
  private static final int MAX_STDERR_BYTES = 500;

  /**
   * The exit code of a process that was killed by SIGPIPE, which happens when ssyncd stops reading
   * its output.
   */
  private static final int SIGPIPE_EXIT_CODE = 128 + 13;

  private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);

  private final PoundctlTool tool;
  private final long maxOutputBytes;

  /**
   * Creates a client that runs poundctl against one Pound.
   *
   * @param maxSessions the largest expected number of sessions. It determines the size limit for
   *     poundctl's output; a longer listing fails.
   */
  public Poundctl(PoundctlTool tool, int maxSessions) {
    this.tool = tool;
    this.maxOutputBytes = MAX_OVERHEAD_BYTES + maxSessions * MAX_BYTES_PER_SESSION;
  }

  /** Receives the sessions that poundctl lists. */
  @FunctionalInterface
  public interface Sessions {
    /** Called on a separate reader thread for each session that belongs to a listener. */
    void session(long listener, long service, Bytes key, long backend);
  }

  /**
   * Lists all sessions.
   *
   * @param to receives each session; discard the results if this method throws
   * @throws IOException if poundctl cannot be run, fails, times out or prints invalid output; the
   *     message names the program
   */
  public void list(Sessions to) throws IOException, InterruptedException {
    run(
        List.of("-X"),
        from -> {
          PoundctlSessionParser.read(from, maxOutputBytes, to);
          return true;
        });
  }

  /**
   * Returns whether each of Pound's listeners, services and backends is disabled. Throws in the
   * same cases as {@link #list}.
   */
  Map<PoundctlStatusParser.PoundComponentIndexes, Boolean> readDisabledFlags()
      throws IOException, InterruptedException {
    return run(
        List.of("-X", "-C"), from -> PoundctlStatusParser.parseDisabledFlags(from, maxOutputBytes));
  }

  /**
   * Returns a test for the sessions whose backend Pound now considers dead. The sessions must use
   * pound.cfg positions. Throws in the same cases as {@link #list}.
   */
  public Predicate<HttpSession> readDeadBackends() throws IOException, InterruptedException {
    Set<PoundctlStatusParser.PoundComponentIndexes> dead =
        run(
            List.of("-X", "-C"),
            from -> PoundctlStatusParser.parseDeadBackends(from, maxOutputBytes));
    return session ->
        dead.contains(
            new PoundctlStatusParser.PoundComponentIndexes(
                (int) session.key().listener(),
                (int) session.key().service(),
                (int) session.backend()));
  }

  /** Runs a poundctl command and discards its output. Throws in the same cases as {@link #list}. */
  void run(List<String> command) throws IOException, InterruptedException {
    byte[] unused = run(command, InputStream::readAllBytes);
  }

  /** Parses the output of poundctl. Called on a separate reader thread. */
  private interface OutputParser<T> {
    T read(InputStream from) throws IOException;
  }

  private <T> T run(List<String> command, OutputParser<T> output)
      throws IOException, InterruptedException {
    String objection = ProgramFile.objection(tool.program()).orElse(null);
    if (objection != null) {
      throw new IOException("cannot run poundctl: " + objection);
    }
    List<String> line =
        new ArrayList<>(
            List.of(
                tool.program().toString(),
                "-t",
                Long.toString(Math.max(1, tool.timeout().toSeconds())),
                "-c",
                tool.socket().toString()));
    line.addAll(command);
    // If poundctl fails, kill its child processes too. A surviving child could keep the output pipe
    // open and block the thread that reads it.
    try (ChildProcess child =
        new ProcessLauncher(line).readInputFromDevNull().trackDescendantsForLaterKill().start()) {
      T result = parseOutputWithTimeout(child.process(), output);
      child.disableAutomaticKill();
      return result;
    }
  }

  private <T> T parseOutputWithTimeout(Process process, OutputParser<T> output)
      throws IOException, InterruptedException {
    FutureTask<T> reading = new FutureTask<>(() -> output.read(process.getInputStream()));
    Threads.startDaemon("poundctl", reading);
    try {
      T result = reading.get(tool.timeout().toMillis(), TimeUnit.MILLISECONDS);
      checkExitCode(process);
      return result;
    } catch (TimeoutException e) {
      throw new IOException(
          tool.program() + " did not finish within " + tool.timeout().toMillis() + " ms", e);
    } catch (ExecutionException e) {
      // Prefer the exit code and error message of poundctl over the parse error that its missing
      // output caused.
      if (process.waitFor(EXIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
          && process.exitValue() != SIGPIPE_EXIT_CODE) {
        checkExitCode(process);
      }
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new IOException(tool.program() + ": " + cause.getMessage(), cause);
    }
  }

  private void checkExitCode(Process process) throws IOException, InterruptedException {
    if (!process.waitFor(EXIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
      throw new IOException(tool.program() + " closed its output but did not exit");
    }
    if (process.exitValue() != 0) {
      String stderr = readStderr(process);
      throw new IOException(
          tool.program()
              + " exited with code "
              + process.exitValue()
              + (stderr.isEmpty() ? "" : ": " + ClientDataRedactor.markAsPrivateText(stderr)));
    }
  }

  private static String readStderr(Process process) throws IOException {
    try (InputStream errorStream = process.getErrorStream()) {
      byte[] bytes = errorStream.readNBytes(Math.min(MAX_STDERR_BYTES, errorStream.available()));
      return new String(bytes, StandardCharsets.ISO_8859_1).strip().replaceAll("\\p{Cntrl}+", " ");
    }
  }
}
