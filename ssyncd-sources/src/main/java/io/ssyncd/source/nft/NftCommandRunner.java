package io.ssyncd.source.nft;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.source.program.ProgramFile;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the nft program, with one process per call. Refuses a world-writable program (see {@link
 * ProgramFile}), and kills a process that times out.
 */
final class NftCommandRunner {
  /** The time limit for one run of nft, which needs several seconds for 100,000 elements. */
  static final Duration TIMEOUT = Duration.ofSeconds(30);

  private static final int MAX_ERROR_LINES = 1_000;

  private final List<String> commandPrefix;
  private final Path program;

  /**
   * @param commandPrefix a command that runs nft in another network namespace; usually empty
   */
  NftCommandRunner(List<String> commandPrefix, Path program) {
    this.commandPrefix = List.copyOf(commandPrefix);
    this.program = program;
  }

  /** Receives the output of nft line by line. */
  interface LineConsumer {
    void accept(String line) throws IOException;
  }

  /**
   * Runs nft with the given arguments and passes its output to the consumer.
   *
   * @return nft's error lines; empty on success
   */
  List<String> runQuery(List<String> arguments, LineConsumer output) throws IOException {
    return run(arguments, "", output);
  }

  /**
   * Runs an nft script as one transaction.
   *
   * @return nft's error lines; empty on success
   */
  List<String> applyScript(String text) throws IOException {
    return run(List.of("-f", "-"), text, line -> {});
  }

  /**
   * Checks an nft script with {@code nft -c}, without changing anything, and returns the error
   * lines.
   */
  List<String> validateScript(String script) throws IOException {
    return run(List.of("-c", "-f", "-"), script, line -> {});
  }

  private List<String> run(List<String> arguments, String input, LineConsumer output)
      throws IOException {
    String unsafeReason = ProgramFile.objection(program).orElse(null);
    if (unsafeReason != null) {
      throw new IOException("cannot run nft: " + unsafeReason);
    }
    List<String> line = new ArrayList<>(commandPrefix);
    line.add(program.toString());
    line.addAll(arguments);
    try (ChildProcess child =
        new ProcessLauncher(line).useCLocale().trackDescendantsForLaterKill().start()) {
      child.killAfter(TIMEOUT);
      List<String> errorLines = writeInputAndReadOutput(child.process(), input, output);
      int exit = child.process().waitFor();
      if (child.hasKillTimeoutExpired()) {
        throw new IOException(
            program + " did not exit within " + TIMEOUT.toSeconds() + " s and was killed");
      }
      child.disableAutomaticKill();
      return exit == 0 || !errorLines.isEmpty()
          ? errorLines
          : List.of("nft exited with code " + exit);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for " + program + " to exit");
    }
  }

  /**
   * Writes the input, reads the output and then returns the error lines. This order cannot
   * deadlock, because nft reads all input before printing and prints errors last.
   */
  private static List<String> writeInputAndReadOutput(
      Process process, String input, LineConsumer output) throws IOException {
    try (BufferedReader out = process.inputReader(StandardCharsets.UTF_8);
        BufferedReader errors = process.errorReader(StandardCharsets.UTF_8)) {
      try (OutputStream in = process.getOutputStream()) {
        in.write(input.getBytes(StandardCharsets.UTF_8));
      }
      for (String each = out.readLine(); each != null; each = out.readLine()) {
        output.accept(each);
      }
      List<String> errorLines = new ArrayList<>();
      for (String each = errors.readLine(); each != null; each = errors.readLine()) {
        // Skip the lines in which nft echoes the offending input.
        if (errorLines.isEmpty()
            || each.contains("Error: ") && errorLines.size() < MAX_ERROR_LINES) {
          errorLines.add(each);
        }
      }
      return errorLines;
    }
  }
}
