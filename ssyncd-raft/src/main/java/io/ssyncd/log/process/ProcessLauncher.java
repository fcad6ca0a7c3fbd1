package io.ssyncd.log.process;

import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Configures and starts a program, without a shell. By default the program inherits the environment
 * and the working directory, and its three standard streams are pipes. Not thread-safe.
 *
 * <p>This class does not check who can modify the program file. Callers that run a configured
 * program check that first, with {@code ProgramFile}.
 */
public final class ProcessLauncher {
  private final ProcessBuilder builder;
  private boolean trackDescendants;
  private boolean killWithThisProcess;

  /** The first element of the command is the program, and the others are its arguments. */
  public ProcessLauncher(List<String> command) {
    this.builder = new ProcessBuilder(command);
  }

  /** Runs the program in {@code /}, so that it does not keep another file system busy. */
  public ProcessLauncher useRootAsWorkingDirectory() {
    builder.directory(new File("/"));
    return this;
  }

  /** Sets one environment variable, replacing an inherited value. */
  public ProcessLauncher withEnvironmentVariable(String name, String value) {
    builder.environment().put(name, value);
    return this;
  }

  /**
   * Calls {@code editor} immediately with the program's environment variables, which the editor may
   * modify.
   */
  public ProcessLauncher editEnvironment(Consumer<Map<String, String>> editor) {
    editor.accept(builder.environment());
    return this;
  }

  /** Runs the program in the C locale, so that callers can parse its untranslated messages. */
  public ProcessLauncher useCLocale() {
    return withEnvironmentVariable("LC_ALL", "C");
  }

  public ProcessLauncher readInputFromDevNull() {
    builder.redirectInput(new File("/dev/null"));
    return this;
  }

  /** Shares this process's standard input, for a program that needs the terminal. */
  public ProcessLauncher inheritInput() {
    builder.redirectInput(Redirect.INHERIT);
    return this;
  }

  public ProcessLauncher mergeErrorsIntoOutput() {
    builder.redirectErrorStream(true);
    return this;
  }

  /** Writes standard output to a file, which is truncated first. */
  public ProcessLauncher redirectOutputTo(Path file) {
    builder.redirectOutput(file.toFile());
    return this;
  }

  /** Discards both standard output and standard error. */
  public ProcessLauncher discardOutput() {
    builder.redirectOutput(Redirect.DISCARD).redirectError(Redirect.DISCARD);
    return this;
  }

  /**
   * Makes {@link ChildProcess#tryKillWithTrackedDescendants} also kill every process that the
   * program starts. This changes the environment as {@link ProcessTracker#prepareChildEnvironment}
   * describes.
   */
  public ProcessLauncher trackDescendantsForLaterKill() {
    trackDescendants = true;
    return this;
  }

  /**
   * Kills the program and its descendants if this process ends first, even by SIGKILL. Use this for
   * every program that does not end by itself. Implies {@link #trackDescendantsForLaterKill}.
   */
  public ProcessLauncher killWhenThisProcessEnds() {
    killWithThisProcess = true;
    return trackDescendantsForLaterKill();
  }

  /**
   * Starts the program. The program runs until it exits, or until the returned {@link ChildProcess}
   * is killed or closed.
   */
  public ChildProcess start() throws IOException {
    if (!trackDescendants) {
      return new ChildProcess(builder.start(), null);
    }
    ProcessTracker tracker = new ProcessTracker();
    tracker.prepareChildEnvironment(builder.environment());
    return new ChildProcess(
        killWithThisProcess ? tracker.startGuarded(builder) : builder.start(), tracker);
  }
}
