package io.ssyncd.daemon.pair;

import io.ssyncd.cli.LogConfigurator;
import io.ssyncd.cli.response.PingResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ShowModeResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.internal.Strangers;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Implements {@code -d}: starts the daemon as a detached process without a terminal. The parent
 * waits until the daemon responds on the control socket, and reports failure through its exit code
 * and standard error.
 *
 * <p>The daemon's log rotates over four files of 8 MiB. Output from before logging starts goes to a
 * file with the suffix {@code .start}.
 */
public final class DetachedDaemonLauncher {
  /** The environment variable that passes the launching process's pid to the daemon. */
  private static final String STARTED_BY = "SSYNCD_STARTED_BY";

  private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(60);
  private static final Duration LEADERSHIP_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(15);
  private static final int MAX_STARTUP_OUTPUT_BYTES = 64 * 1024;

  private final Path socket;
  private final Path logFile;
  private final boolean master;
  private final PrintStream err;

  /**
   * @param master true if the daemon starts as the master of a pair; the launcher then waits until
   *     the daemon is the leader
   * @param err receives messages for the operator
   */
  public DetachedDaemonLauncher(Path socket, Path logFile, boolean master, PrintStream err) {
    this.socket = socket;
    this.logFile = logFile;
    this.master = master;
    this.err = err;
  }

  /** Returns whether the current process is the background daemon launched by {@link #start}. */
  public static boolean isBackgroundDaemonProcess() {
    String by = System.getenv(STARTED_BY);
    return by != null
        && ProcessHandle.current()
            .parent()
            .map(parent -> Long.toString(parent.pid()).equals(by))
            .orElse(false);
  }

  /**
   * Starts the daemon and waits until the daemon responds.
   *
   * @param args the command-line arguments of this process
   * @return the exit code, which is 0 if the daemon responded
   */
  public int start(String... args) throws InterruptedException {
    Path startupOutput = logFile.resolveSibling(logFile.getFileName() + ".start");
    // Remember whether the startup output file already exists. If so, it may belong to another
    // daemon that is still running, and must not be deleted later.
    boolean alreadyExisted = Files.exists(startupOutput);
    Process daemon;
    try {
      if (logFile.toAbsolutePath().getParent() != null) {
        Files.createDirectories(logFile.toAbsolutePath().getParent());
      }
      ensureLogFileExists(logFile);
      ensureLogFileExists(startupOutput);
      daemon = launchDaemonProcess(startupOutput, args);
    } catch (IOException e) {
      err.println("ssyncd: cannot start the daemon in the background: " + ErrorText.describe(e));
      return ExitCode.CANNOT_CREATE;
    }
    long until = System.nanoTime() + STARTUP_TIMEOUT.toNanos();
    while (System.nanoTime() - until < 0) {
      if (daemon.waitFor(POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)) {
        printAndDeleteStartupOutput(startupOutput, alreadyExisted);
        int exit = daemon.exitValue();
        err.println("ssyncd: the daemon exited with code " + exit + "; see " + logFile);
        return exit == ExitCode.OK ? ExitCode.TRY_AGAIN : exit;
      }
      Optional<PingResponse> response =
          OneShotControlClient.send(socket, "ping")
              .map(json -> ResponseJson.read(json, PingResponse.class));
      if (response.isPresent() && response.get().pid() == daemon.pid()) {
        return awaitAndReportDaemonStartup(daemon, response.get(), startupOutput);
      }
    }
    err.println(
        "ssyncd: stopping the daemon, because it did not respond on "
            + socket
            + " within "
            + STARTUP_TIMEOUT.toSeconds()
            + " s; see "
            + logFile);
    daemon.destroy();
    if (!daemon.waitFor(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
      daemon.destroyForcibly();
    }
    printAndDeleteStartupOutput(startupOutput, alreadyExisted);
    return ExitCode.TRY_AGAIN;
  }

  /**
   * Creates the log file if it is missing, and otherwise reuses the existing file.
   *
   * @throws IOException if the file cannot be created, or is a link that another user could have
   *     planted
   */
  static void ensureLogFileExists(Path file) throws IOException {
    try {
      Files.createFile(file);
    } catch (FileAlreadyExistsException e) {
      Optional<String> linkProblem = Strangers.link(file);
      if (linkProblem.isPresent()) {
        throw new IOException(file + " is " + linkProblem.get() + "; remove it", e);
      }
    }
  }

  private int awaitAndReportDaemonStartup(Process daemon, PingResponse response, Path startupOutput)
      throws InterruptedException {
    Optional<String> reasonNotJoined = response.waiting();
    if (reasonNotJoined.isPresent()) {
      err.println(
          "ssyncd: the daemon is running, but is not in the cluster yet. " + reasonNotJoined.get());
    }
    long until = System.nanoTime() + LEADERSHIP_TIMEOUT.toNanos();
    while (master && daemon.isAlive() && !daemonReportsItIsLeader()) {
      if (System.nanoTime() - until >= 0) {
        err.println("ssyncd: the daemon is running, but is not the leader yet; see " + logFile);
        break;
      }
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
    boolean unused = tryPrintAllStartupOutput(startupOutput);
    return ExitCode.OK;
  }

  private boolean daemonReportsItIsLeader() {
    return OneShotControlClient.send(socket, "mode")
        .map(json -> ResponseJson.read(json, ShowModeResponse.class))
        .filter(response -> response.mode().equals("master"))
        .isPresent();
  }

  private Process launchDaemonProcess(Path startupOutput, String... args) throws IOException {
    List<String> command = new ArrayList<>(List.of("setsid", findLauncherScript().toString()));
    command.addAll(List.of(args));
    return new ProcessLauncher(command)
        .readInputFromDevNull()
        .redirectOutputTo(startupOutput)
        .mergeErrorsIntoOutput()
        .withEnvironmentVariable(STARTED_BY, Long.toString(ProcessHandle.current().pid()))
        .withEnvironmentVariable(LogConfigurator.FILE_VARIABLE, logFile.toAbsolutePath().toString())
        .editEnvironment(
            environment ->
                environment.merge(
                    "SSYNCD_JAVA_OPTS",
                    "-D" + LogConfigurator.TO_FILE_PROPERTY + "=true",
                    (theirs, ours) -> ours + " " + theirs))
        .start()
        .process();
  }

  /** Returns the path of the script {@code bin/ssyncd}, located relative to this class's jar. */
  private static Path findLauncherScript() throws IOException {
    try {
      Path jar =
          Path.of(
              DetachedDaemonLauncher.class
                  .getProtectionDomain()
                  .getCodeSource()
                  .getLocation()
                  .toURI());
      Path found = jar.resolveSibling("../bin/ssyncd").normalize();
      if (Files.isExecutable(found)) {
        return found;
      }
      throw new IOException("the launcher " + found + " is missing or not executable");
    } catch (URISyntaxException e) {
      throw new IOException(e);
    }
  }

  /**
   * Prints the file that holds the startup output of a daemon that has exited. Deletes the file if
   * it was printed completely.
   *
   * @param fileExistedBeforeLaunch true if the file existed before this launch; it is then kept,
   *     because it may belong to another daemon
   */
  void printAndDeleteStartupOutput(Path startupOutput, boolean fileExistedBeforeLaunch) {
    if (tryPrintAllStartupOutput(startupOutput) && !fileExistedBeforeLaunch) {
      try {
        Files.deleteIfExists(startupOutput);
      } catch (IOException e) {
        err.println("ssyncd: cannot remove " + startupOutput + ": " + ErrorText.describe(e));
      }
    }
  }

  /**
   * Prints the daemon's startup output up to a size limit, and returns whether all output was
   * printed.
   */
  private boolean tryPrintAllStartupOutput(Path startupOutput) {
    try {
      byte[] bytes = Files.readAllBytes(startupOutput);
      int length = Math.min(bytes.length, MAX_STARTUP_OUTPUT_BYTES);
      err.print(new String(bytes, 0, length, StandardCharsets.UTF_8));
      return length == bytes.length;
    } catch (IOException e) {
      err.println("ssyncd: cannot read the daemon's startup messages: " + ErrorText.describe(e));
      return false;
    }
  }
}
