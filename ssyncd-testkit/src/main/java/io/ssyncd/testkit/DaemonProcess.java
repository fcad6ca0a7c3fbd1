package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * A daemon process started through the distribution's {@code bin/ssyncd}. Its pid is the JVM's,
 * because the script and {@code ip netns exec} both use exec. Its output is appended to a log file.
 * A shutdown hook kills the daemon if the test leaves it running.
 *
 * <p>Not thread-safe.
 */
public final class DaemonProcess implements AutoCloseable {
  public static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

  private final Process process;
  private final Path log;
  private final Thread onShutdown;

  private DaemonProcess(Process process, Path log) {
    this.process = process;
    this.log = log;
    this.onShutdown = new Thread(process::destroyForcibly, "kill-daemon");
    Runtime.getRuntime().addShutdownHook(onShutdown);
  }

  /**
   * Starts a daemon without waiting for it to become ready.
   *
   * @param commandPrefix a command prefix, such as {@code ip netns exec NAME}
   * @param environment variables added to this process's environment
   * @param log the file to which the output is appended
   */
  public static DaemonProcess start(
      List<String> commandPrefix, Path config, Map<String, String> environment, Path log) {
    return start(UnpackedDistribution.currentBuild(), commandPrefix, config, environment, log);
  }

  public static DaemonProcess start(
      UnpackedDistribution distribution,
      List<String> commandPrefix,
      Path config,
      Map<String, String> environment,
      Path log) {
    List<String> command = new ArrayList<>(commandPrefix);
    command.add(distribution.ssyncdPath().toString());
    command.add("--config");
    command.add(config.toString());
    DaemonProcess daemon = launch(command, environment, log);
    try {
      daemon.process.getOutputStream().close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return daemon;
  }

  /**
   * Starts a Java program that embeds a member, in place of the daemon. It reads the lines of
   * {@link #sendLine}, and should exit at the end of its input.
   */
  public static DaemonProcess startProgram(
      List<String> commandPrefix,
      String classPath,
      Class<?> mainClass,
      List<String> arguments,
      Map<String, String> environment,
      Path log) {
    List<String> command = new ArrayList<>(commandPrefix);
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    command.add("-Dlogback.configurationFile=" + System.getProperty("logback.configurationFile"));
    command.addAll(List.of("-Dfile.encoding=UTF-8", "-cp", classPath, mainClass.getName()));
    command.addAll(arguments);
    return launch(command, environment, log);
  }

  /** Like {@link #startProgram}, but the caller supplies the whole command line. */
  public static DaemonProcess launch(
      List<String> command, Map<String, String> environment, Path log) {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().putAll(environment);
    builder.redirectErrorStream(true);
    builder.redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()));
    try {
      return new DaemonProcess(builder.start(), log);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Writes a line to the standard input of a program from {@link #startProgram}. */
  public void sendLine(String line) {
    try {
      process.getOutputStream().write((line + "\n").getBytes(StandardCharsets.UTF_8));
      process.getOutputStream().flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public long pid() {
    return process.pid();
  }

  public boolean isAlive() {
    return process.isAlive();
  }

  /** Sends SIGKILL and waits for the process to exit. */
  public void kill() {
    process.destroyForcibly();
    awaitExit();
  }

  /** Sends SIGTERM, waits for the process to exit, and returns the exit code. */
  public int terminateAndAwaitExitCode() {
    process.destroy();
    return awaitExit();
  }

  /** Suspends the process with SIGSTOP, to simulate a hung host. */
  public void suspend() {
    sendSignal("STOP");
  }

  public void resume() {
    sendSignal("CONT");
  }

  /**
   * Waits for the process to exit.
   *
   * @return the exit code, or 128 plus the signal number if a signal killed it
   */
  public int awaitExit() {
    try {
      if (!process.waitFor(EXIT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new AssertionError(
            "pid " + pid() + " did not end within " + EXIT_TIMEOUT + readLogTail(60));
      }
      return process.exitValue();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while waiting for pid " + pid(), e);
    }
  }

  /** Returns the current resident memory (VmRSS), in kB. */
  public long residentKb() {
    return readProcStatusKb("VmRSS:");
  }

  /** Returns the peak resident memory (VmHWM), in kB. */
  public long peakResidentKb() {
    return readProcStatusKb("VmHWM:");
  }

  private long readProcStatusKb(String field) {
    try {
      for (String line : Files.readAllLines(Path.of("/proc/" + pid() + "/status"))) {
        if (line.startsWith(field)) {
          return Long.parseLong(line.replaceAll("[^0-9]", ""));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    throw new IllegalStateException("/proc/" + pid() + "/status has no " + field);
  }

  /**
   * Returns the entire log file, including the output of earlier daemons that used the same file.
   */
  public String readLog() {
    return readLogFile(log);
  }

  /**
   * Returns the file name and the last lines of the daemon's log. Up to as many earlier warnings
   * and errors precede these lines, because the cause of a failure is often older than the tail.
   */
  public String readLogTail(int lineCount) {
    return readLogTail(log, lineCount);
  }

  static String readLogTail(Path log, int lineCount) {
    List<String> all = readLogFile(log).lines().toList();
    List<String> tail = lastLines(all, lineCount);
    List<String> earlierProblems =
        all.subList(0, all.size() - tail.size()).stream()
            .filter(line -> line.contains(" WARN ") || line.contains(" ERROR "))
            .toList();
    List<String> shown = new ArrayList<>(lastLines(earlierProblems, lineCount));
    if (!shown.isEmpty()) {
      shown.add("...");
    }
    shown.addAll(tail);
    return "\n--- " + log + "\n" + String.join("\n", shown) + "\n";
  }

  private static List<String> lastLines(List<String> lines, int count) {
    return lines.subList(Math.max(0, lines.size() - count), lines.size());
  }

  private static String readLogFile(Path log) {
    try {
      return Files.exists(log)
          ? new String(Files.readAllBytes(log), StandardCharsets.ISO_8859_1)
          : "(no log)";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void sendSignal(String signalName) {
    ExternalCommand.run(List.of("kill", "-" + signalName, Long.toString(pid()))).assertSuccess();
  }

  /** Kills the daemon if it is still running. */
  @Override
  public void close() {
    if (isAlive()) {
      kill();
    }
    try {
      Runtime.getRuntime().removeShutdownHook(onShutdown);
    } catch (IllegalStateException e) {
      // The JVM is already shutting down, so the shutdown hook cannot be removed. The hook is
      // harmless because the daemon has exited.
      return;
    }
  }
}
