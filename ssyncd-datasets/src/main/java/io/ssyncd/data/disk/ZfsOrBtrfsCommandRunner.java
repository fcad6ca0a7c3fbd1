package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.source.program.ProgramFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code zfs} or {@code btrfs} with the same safety rules as hooks: no shell is used, an
 * executable that any user could replace is rejected, and child processes are killed together with
 * their parent. Thread-safe.
 */
class ZfsOrBtrfsCommandRunner {
  private static final Logger log = LoggerFactory.getLogger(ZfsOrBtrfsCommandRunner.class);
  private static final int MAX_OUTPUT_BYTES = 128 << 20;
  private static final int MAX_STDERR_BYTES = 600;
  private static final int MAX_BUSY_ATTEMPTS = 6;

  /**
   * The timeout in minutes for a command that does not send or receive a snapshot stream. The
   * command is killed when the timeout expires.
   */
  private static final long TIMEOUT_MINUTES = 10;

  /**
   * Maps each failure reason to the error messages of zfs and btrfs that indicate it, because these
   * programs exit with code 1 for every failure. The reason only determines how the caller retries.
   */
  private static final Map<FailureReason, Pattern> ERROR_PATTERNS =
      new TreeMap<>(
          Map.of(
              FailureReason.FULL, Pattern.compile("out of space|No space left|quota exceeded"),
              FailureReason.BUSY, Pattern.compile("(is|resource) busy|being held"),
              FailureReason.BASE_DIFFERS,
                  Pattern.compile(
                      "has been modified|match incremental source|cannot find parent subvolume|find"
                          + " source subvol")));

  /** The commands that can destroy data. Only {@link #destroy} runs them. */
  private static final Pattern DESTRUCTIVE =
      Pattern.compile(
          "(subvolume delete|destroy|rollback) .*|(receive|recv)( -\\w+)* -\\w*[AF].*",
          Pattern.DOTALL);

  /** A chunk of this size and its header fit in four TLS records, whereas 64 KiB need five. */
  private static final int CHUNK_BYTES = 65_000;

  /** A slow stream is written in partial chunks, so that the receiver does not time out. */
  private static final long MAX_FILL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  final CommandOutputCache outputCache = new CommandOutputCache();
  private final List<String> command;

  /** Reads a command's standard output to the end. */
  interface OutputReader<T> {
    T read(InputStream from) throws IOException;
  }

  /** Writes a command's standard input. */
  interface InputWriter {
    void write(OutputStream to) throws IOException;
  }

  ZfsOrBtrfsCommandRunner(List<String> command) {
    this.command = command;
  }

  List<String> run(String... arguments) throws IOException {
    return run(List.of(arguments));
  }

  /**
   * Runs a command that may change the disk but destroys no data, and returns its output lines.
   * Clears the cached output of earlier queries, which may now be outdated.
   */
  List<String> run(List<String> arguments) throws IOException {
    try {
      return runReadOnly(arguments);
    } finally {
      outputCache.invalidate();
    }
  }

  /**
   * Runs a command that destroys data. Throws with {@link FailureReason#REFUSED} unless {@code
   * proof} shows that the data is safe to delete.
   */
  void destroy(DeletionSafetyProof proof, String... arguments) throws IOException {
    proof.requireSafeToDelete();
    try {
      runRetryingWhileDatasetIsBusy(List.of(arguments));
    } finally {
      outputCache.invalidate();
    }
  }

  /** Runs a command that changes nothing, and returns the lines that it printed. */
  List<String> runReadOnly(List<String> arguments) throws IOException {
    requireNonDestructive(arguments);
    return runRetryingWhileDatasetIsBusy(arguments);
  }

  private static void requireNonDestructive(List<String> arguments) {
    if (DESTRUCTIVE.matcher(String.join(" ", arguments)).matches()) {
      throw new IllegalArgumentException(
          "the destructive command " + arguments + " must not run without a DeletionSafetyProof");
    }
  }

  /**
   * Runs a command, and retries if it fails with "dataset is busy". A ZFS dataset can stay busy for
   * a moment after an unmount or a transfer has finished.
   */
  private List<String> runRetryingWhileDatasetIsBusy(List<String> arguments) throws IOException {
    for (int tries = 1; ; tries++) {
      try {
        return runWithoutRetry(arguments);
      } catch (DatasetException e) {
        if (tries == MAX_BUSY_ATTEMPTS
            || !String.valueOf(e.getMessage()).contains("dataset is busy")) {
          throw e;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100L * tries));
      }
    }
  }

  private List<String> runWithoutRetry(List<String> arguments) throws IOException {
    try (RunningProcess run = new RunningProcess(arguments)) {
      run.child.killAfter(Duration.ofMinutes(TIMEOUT_MINUTES));
      run.process.getOutputStream().close();
      byte[] output = run.process.getInputStream().readNBytes(MAX_OUTPUT_BYTES);
      if (output.length == MAX_OUTPUT_BYTES) {
        throw new IOException(run + " exceeded the output limit of " + MAX_OUTPUT_BYTES + " bytes");
      }
      run.awaitSuccess();
      return new String(output, StandardCharsets.UTF_8).lines().toList();
    }
  }

  <T> T runAndParseOutput(List<String> arguments, OutputReader<T> reader) throws IOException {
    requireNonDestructive(arguments);
    try (RunningProcess run = new RunningProcess(arguments)) {
      T read = reader.read(run.process.getInputStream());
      run.awaitSuccess();
      return read;
    }
  }

  /**
   * Runs a command and copies its standard output to a stream. Returns the number of bytes copied.
   */
  long copyOutputTo(List<String> arguments, OutputStream to) throws IOException {
    return runAndParseOutput(arguments, from -> copyInChunks(from, to));
  }

  /**
   * Runs a command with standard input from {@code writer}. If the writer fails, the command is
   * killed before its input is closed, so it cannot mistake a truncated stream for a complete one.
   */
  void runWithInput(List<String> arguments, InputWriter writer) throws IOException {
    requireNonDestructive(arguments);
    try (RunningProcess run = new RunningProcess(arguments)) {
      try {
        writer.write(run.process.getOutputStream());
        run.process.getOutputStream().close();
      } catch (IOException e) {
        if (run.exitsWithin(Duration.ofSeconds(1))) {
          // Prefer the command's own error message, which is more useful than "Broken pipe".
          run.awaitSuccess();
        }
        throw e;
      }
      run.awaitSuccess();
    } finally {
      outputCache.invalidate();
    }
  }

  ChildProcess start(List<String> arguments) throws IOException {
    List<String> words = new ArrayList<>(command);
    words.set(0, findTrustedExecutable(command.get(0)));
    words.addAll(arguments);
    return new ProcessLauncher(words)
        .useRootAsWorkingDirectory()
        .useCLocale()
        .trackDescendantsForLaterKill()
        .start();
  }

  /**
   * Finds an executable in the PATH. Rejects the file if its permissions would let an untrusted
   * user replace it, using the same check as for hook scripts.
   */
  private static String findTrustedExecutable(String program) throws DatasetException {
    String search = Objects.requireNonNullElse(System.getenv("PATH"), "/usr/sbin:/usr/bin");
    Path file =
        Stream.of(search.split(":", -1))
            .map(directory -> Path.of(directory).resolve(program))
            .filter(each -> each.isAbsolute() && Files.isRegularFile(each))
            .filter(Files::isExecutable)
            .findFirst()
            .orElseThrow(
                () ->
                    new DatasetException(
                        FailureReason.FAILED,
                        program + " was not found in the daemon's PATH: " + search));
    Optional<String> objection = ProgramFile.objection(file);
    if (objection.isPresent()) {
      throw new DatasetException(FailureReason.FAILED, objection.get());
    }
    return file.toString();
  }

  private final class RunningProcess implements AutoCloseable {
    private final List<String> arguments;
    private final ChildProcess child;
    private final Process process;
    private final CompletableFuture<String> errorOutput = new CompletableFuture<>();

    RunningProcess(List<String> arguments) throws IOException {
      this.arguments = arguments;
      log.debug("{}", this);
      this.child = start(arguments);
      this.process = child.process();
      Threads.startDaemon("data-stderr", this::readStandardError);
    }

    private void readStandardError() {
      try (InputStream from = process.getErrorStream()) {
        String text = new String(from.readNBytes(MAX_STDERR_BYTES), StandardCharsets.UTF_8);
        errorOutput.complete(text.replaceAll("[\\s\\p{Cc}]+", " ").strip());
        from.transferTo(OutputStream.nullOutputStream());
      } catch (IOException e) {
        errorOutput.complete(e.toString());
      }
    }

    boolean exitsWithin(Duration timeout) throws InterruptedIOException {
      try {
        return child.awaitExit(timeout);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException(this + " was interrupted");
      }
    }

    void awaitSuccess() throws IOException {
      if (!exitsWithin(Duration.ofMinutes(TIMEOUT_MINUTES))) {
        throw new IOException(this + " did not exit in time");
      }
      if (process.exitValue() != 0) {
        String text = errorOutput.join();
        FailureReason reason =
            ERROR_PATTERNS.entrySet().stream()
                .filter(each -> each.getValue().matcher(text).find())
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(FailureReason.FAILED);
        String output = text.isEmpty() ? "" : ": " + ClientDataRedactor.markAsPrivateText(text);
        throw new DatasetException(reason, this + ": exit code " + process.exitValue() + output);
      }
    }

    @Override
    public void close() throws IOException {
      child.disableAutomaticKill();
      if (!process.isAlive() && process.exitValue() == 0) {
        // The process has already exited, so this call only closes its pipes.
        process.destroyForcibly();
        return;
      }
      boolean childrenExited = child.tryKillWithTrackedDescendants();
      if (!exitsWithin(Duration.ofSeconds(10)) || !childrenExited) {
        log.warn("{} was killed, but it or one of its children is still running.", this);
      }
    }

    @Override
    public String toString() {
      return command.get(command.size() - 1)
          + " "
          + String.join(" ", arguments.subList(0, Math.min(6, arguments.size())));
    }
  }

  /**
   * Copies a snapshot stream in large chunks. A pipe delivers many short reads, and each would
   * otherwise cost a TLS record, a packet and a wake-up of the receiver.
   *
   * <p>Returns the number of bytes copied.
   */
  private static long copyInChunks(InputStream from, OutputStream to) throws IOException {
    byte[] chunk = new byte[CHUNK_BYTES];
    long total = 0;
    int count = 0;
    while (count >= 0) {
      long began = System.nanoTime();
      int filled = 0;
      do {
        count = from.read(chunk, filled, chunk.length - filled);
        filled += Math.max(0, count);
      } while (count >= 0 && filled < chunk.length && System.nanoTime() - began < MAX_FILL_NANOS);
      if (filled > 0) {
        to.write(chunk, 0, filled);
        total += filled;
      }
    }
    return total;
  }
}
