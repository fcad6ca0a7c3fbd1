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
final class NftProgram {
  /** The time limit for one run of nft, which needs several seconds for 100,000 elements. */
  static final Duration PATIENCE = Duration.ofSeconds(30);

  private static final int MOST = 1_000;

  private final List<String> enter;
  private final Path program;

  /**
   * @param enter a command prefix that runs nft in another network namespace; usually empty
   */
  NftProgram(List<String> enter, Path program) {
    this.enter = List.copyOf(enter);
    this.program = program;
  }

  /** Receives the output of nft line by line. */
  interface Lines {
    void take(String line) throws IOException;
  }

  /**
   * Runs nft with the given arguments and passes its output to the consumer.
   *
   * @return nft's error lines; empty on success
   */
  List<String> print(List<String> words, Lines output) throws IOException {
    return run(words, "", output);
  }

  /**
   * Runs an nft script as one transaction.
   *
   * @return nft's error lines; empty on success
   */
  List<String> apply(String text) throws IOException {
    return run(List.of("-f", "-"), text, line -> {});
  }

  /**
   * Checks an nft script with {@code nft -c}, without changing anything, and returns the error
   * lines.
   */
  List<String> check(String text) throws IOException {
    return run(List.of("-c", "-f", "-"), text, line -> {});
  }

  private List<String> run(List<String> words, String input, Lines output) throws IOException {
    String objection = ProgramFile.objection(program).orElse(null);
    if (objection != null) {
      throw new IOException("cannot run nft: " + objection);
    }
    List<String> line = new ArrayList<>(enter);
    line.add(program.toString());
    line.addAll(words);
    try (ChildProcess child = new ProcessLauncher(line).inCLocale().trackDescendants().start()) {
      child.killAfter(PATIENCE);
      List<String> complaints = converse(child.process(), input, output);
      int exit = child.process().waitFor();
      if (child.timedOut()) {
        throw new IOException(
            program + " did not exit within " + PATIENCE.toSeconds() + " s and was killed");
      }
      child.release();
      return exit == 0 || !complaints.isEmpty()
          ? complaints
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
  private static List<String> converse(Process process, String input, Lines output)
      throws IOException {
    try (BufferedReader out = process.inputReader(StandardCharsets.UTF_8);
        BufferedReader errors = process.errorReader(StandardCharsets.UTF_8)) {
      try (OutputStream in = process.getOutputStream()) {
        in.write(input.getBytes(StandardCharsets.UTF_8));
      }
      for (String each = out.readLine(); each != null; each = out.readLine()) {
        output.take(each);
      }
      List<String> complaints = new ArrayList<>();
      for (String each = errors.readLine(); each != null; each = errors.readLine()) {
        // Skip the lines in which nft echoes the offending input.
        if (complaints.isEmpty() || each.contains("Error: ") && complaints.size() < MOST) {
          complaints.add(each);
        }
      }
      return complaints;
    }
  }
}
