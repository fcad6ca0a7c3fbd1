package io.ssyncd.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Runs an external program to completion and captures its output. */
public final class ExternalCommand {
  /** A program that runs for longer than this is killed, and the test fails. */
  public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

  private ExternalCommand() {}

  /**
   * The exit code and output of a finished program.
   *
   * @param stdout standard output, decoded as ISO-8859-1 because session keys are arbitrary bytes
   * @param stderr standard error, decoded in the same way
   */
  public record ExitCodeAndOutput(int exitCode, String stdout, String stderr) {
    /**
     * Returns this result if the exit code is 0. Otherwise throws an {@link AssertionError} with
     * the output.
     */
    public ExitCodeAndOutput assertSuccess() {
      if (exitCode != 0) {
        throw new AssertionError("exit code " + exitCode + "\n" + stdout + stderr);
      }
      return this;
    }
  }

  /** Searches for an executable on the PATH and in /usr/sbin and /sbin. */
  public static Optional<Path> findExecutable(String program) {
    String path = System.getenv().getOrDefault("PATH", "") + ":/usr/sbin:/sbin";
    return Arrays.stream(path.split(":"))
        .map(directory -> Path.of(directory, program))
        .filter(Files::isExecutable)
        .findFirst();
  }

  public static ExitCodeAndOutput run(List<String> command) {
    return run(Path.of("."), command);
  }

  /**
   * Runs a program in the given directory.
   *
   * @throws AssertionError if it takes longer than {@link #DEFAULT_TIMEOUT}
   */
  public static ExitCodeAndOutput run(Path directory, List<String> command) {
    return run(directory, command, DEFAULT_TIMEOUT);
  }

  public static ExitCodeAndOutput run(Path directory, List<String> command, Duration limit) {
    try {
      Process process = new ProcessBuilder(command).directory(directory.toFile()).start();
      process.getOutputStream().close();
      CompletableFuture<String> out = readAsync(process.getInputStream());
      CompletableFuture<String> err = readAsync(process.getErrorStream());
      if (!process.waitFor(limit.toMillis(), TimeUnit.MILLISECONDS)) {
        process.destroyForcibly();
        throw new AssertionError(command + " did not end within " + limit);
      }
      return new ExitCodeAndOutput(process.exitValue(), out.join(), err.join());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while " + command + " ran", e);
    }
  }

  private static CompletableFuture<String> readAsync(InputStream from) {
    CompletableFuture<String> text = new CompletableFuture<>();
    Thread reader =
        new Thread(
            () -> {
              try (from) {
                text.complete(new String(from.readAllBytes(), StandardCharsets.ISO_8859_1));
              } catch (IOException e) {
                text.completeExceptionally(e);
              }
            },
            "command-output");
    reader.setDaemon(true);
    reader.start();
    return text;
  }
}
