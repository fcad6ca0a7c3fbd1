package io.ssyncd.source.program;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One run of a program that the configuration names, such as a hook: from its start to its end, or
 * to the end of its time. It has the daemon's environment, but for the daemon's own variables, the
 * root directory as its own, and no input.
 */
public final class ProgramRun {
  private static final Logger log = LoggerFactory.getLogger(ProgramRun.class);

  private static final String PREFIX = "SSYNCD_";

  private static final int POLL_MS = 20;

  private final List<String> command;
  private final Map<String, String> variables;
  private final Duration timeout;
  private final ProgramOutput output = new ProgramOutput();

  /** How a run ended. */
  public enum Result {
    /** With exit code 0. */
    OK,
    /** With another one, or by a signal. */
    FAILED,
    /** It took too long and was killed. */
    TIMEOUT,
    /** It could not be started. */
    NOT_STARTED
  }

  /**
   * The end of a run.
   *
   * @param text why it was none that one wants; empty for {@link Result#OK}
   * @param output the beginning of what it printed
   */
  public record End(Result result, String text, List<String> output) {}

  /**
   * A run that is to be.
   *
   * @param command program and arguments; never a line for a shell
   * @param variables for its environment, where their names begin with {@code SSYNCD_}
   * @param timeout one that takes longer is killed, with its children
   */
  public ProgramRun(List<String> command, Map<String, String> variables, Duration timeout) {
    this.command = command;
    this.variables = variables;
    this.timeout = timeout;
  }

  /**
   * Runs it and waits for its end.
   *
   * @throws InterruptedException if this thread is interrupted; it is killed then
   */
  public End run() throws InterruptedException {
    String objection = ProgramFile.objection(command.get(0)).orElse(null);
    if (objection != null) {
      return end(Result.NOT_STARTED, objection);
    }
    ChildProcess child;
    try {
      child = launch();
    } catch (IOException e) {
      return end(Result.NOT_STARTED, String.valueOf(e.getMessage()));
    }
    try (InputStream from = child.process().getInputStream()) {
      return follow(child, from);
    } catch (IOException e) {
      kill(child);
      return end(Result.FAILED, "cannot read the program's output: " + e);
    } catch (InterruptedException e) {
      kill(child);
      throw e;
    }
  }

  private ChildProcess launch() throws IOException {
    return new ProcessLauncher(command)
        .inRootDirectory()
        .mergeErrorsIntoOutput()
        .withoutInput()
        .editEnvironment(
            environment -> {
              environment.keySet().removeIf(name -> name.startsWith(PREFIX));
              variables.forEach((name, value) -> environment.put(PREFIX + name, value));
            })
        .trackDescendants()
        .start();
  }

  private End follow(ChildProcess child, InputStream from)
      throws IOException, InterruptedException {
    long until = System.nanoTime() + timeout.toNanos();
    boolean prints = false;
    while (!child.awaitExit(Duration.ofMillis(prints ? 1 : POLL_MS))) {
      // A pipe holds 64 KiB: one that prints much would spend its time waiting for us.
      prints = output.take(from);
      if (System.nanoTime() - until >= 0) {
        kill(child);
        return end(
            Result.TIMEOUT,
            "the program timed out after "
                + timeout.toMillis()
                + " ms and was killed with its child processes");
      }
    }
    boolean unused = output.take(from);
    int exit = child.process().exitValue();
    return exit == 0 ? end(Result.OK, "") : end(Result.FAILED, exitText(exit));
  }

  /** The JVM tells a signal as a shell does. */
  private static String exitText(int exit) {
    return exit > 128 && exit < 160
        ? "the program was killed by signal " + (exit - 128)
        : "the program exited with code " + exit;
  }

  private End end(Result result, String text) {
    return new End(result, text, output.lines());
  }

  private void kill(ChildProcess child) {
    if (!child.kill()) {
      log.warn(
          "{} was killed, but some of its child processes may still be running.", command.get(0));
    }
  }
}
