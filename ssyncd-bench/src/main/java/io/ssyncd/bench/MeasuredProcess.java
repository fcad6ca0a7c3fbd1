package io.ssyncd.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A process of a product that ssyncd is compared with, such as HAProxy or etcd. The process and its
 * descendants are killed when this JVM exits.
 */
final class MeasuredProcess implements AutoCloseable {
  private static final int EXIT_TIMEOUT_SECONDS = 10;

  private final Process process;
  private final Path log;
  private final Thread onShutdown;

  MeasuredProcess(List<String> command, Path log) throws IOException {
    this.log = log;
    process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start();
    onShutdown = new Thread(this::kill, "end-measured");
    Runtime.getRuntime().addShutdownHook(onShutdown);
  }

  /** Returns whether the command is on the PATH, and prints a notice if it is not. */
  static boolean isInstalled(String command) {
    boolean found =
        Stream.of(System.getenv("PATH").split(":", -1))
            .anyMatch(each -> Files.isExecutable(Path.of(each, command)));
    if (!found) {
      System.err.println(
          "bench: "
              + command
              + " is not installed, so it is not measured: scripts/install-packages benchmarks");
    }
    return found;
  }

  long pid() {
    return process.pid();
  }

  /** Throws an exception with the last lines of the process's log if the process has exited. */
  void requireAlive() throws IOException {
    if (!process.isAlive()) {
      List<String> lines = Files.readAllLines(log);
      throw new IOException(
          log
              + ": "
              + String.join("\n", lines.subList(Math.max(0, lines.size() - 10), lines.size())));
    }
  }

  /** Sends SIGTERM and waits for the process to exit. */
  void terminate() {
    process.destroy();
    awaitExit();
  }

  @Override
  public void close() {
    kill();
    awaitExit();
  }

  private void kill() {
    List<ProcessHandle> descendants = process.descendants().toList();
    process.destroyForcibly();
    descendants.forEach(ProcessHandle::destroyForcibly);
  }

  private void awaitExit() {
    try {
      if (!process.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new IllegalStateException("pid " + process.pid() + " does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    Runtime.getRuntime().removeShutdownHook(onShutdown);
  }
}
