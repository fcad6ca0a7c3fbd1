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
 * Runs the nft program, each time anew. One that everybody on this host can change is not run, see
 * {@link ProgramFile}; one that takes too long is killed.
 */
final class NftProgram {
  /** It takes some seconds for 100,000 elements. */
  static final Duration PATIENCE = Duration.ofSeconds(30);

  /** Of its complaints. */
  private static final int MOST = 1_000;

  private final List<String> enter;
  private final Path program;

  /**
   * How it is run.
   *
   * @param enter words before the program, which take it to another network namespace; mostly none
   */
  NftProgram(List<String> enter, Path program) {
    this.enter = List.copyOf(enter);
    this.program = program;
  }

  /** Takes lines as they come. */
  interface Lines {
    void take(String line) throws IOException;
  }

  /**
   * Has it print something.
   *
   * @return its complaints; none if all is well
   */
  List<String> print(List<String> words, Lines output) throws IOException {
    return run(words, "", output);
  }

  /**
   * Has it do what a text says, as one transaction.
   *
   * @return its complaints; none if all is well
   */
  List<String> apply(String text) throws IOException {
    return run(List.of("-f", "-"), text, line -> {});
  }

  /** As {@link #apply}, but nothing is done. */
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

  /** It reads its input to the end before it says anything, and its complaints come last. */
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
        // It repeats what it complains about.
        if (complaints.isEmpty() || each.contains("Error: ") && complaints.size() < MOST) {
          complaints.add(each);
        }
      }
      return complaints;
    }
  }
}
