package io.ssyncd.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a real keepalived, with VRRP only, for one balancer. Not thread-safe.
 *
 * <p>keepalived starts in this JVM's network namespace and then switches to the balancer's
 * namespace itself. If it started in the balancer's namespace, its {@code track_process} feature
 * would not work.
 */
public final class KeepalivedProcess implements AutoCloseable {
  private static final int EXIT_TIMEOUT_SECONDS = 20;
  private static final String PID = "keepalived.pid";
  private static final String VRRP_PID = "vrrp.pid";
  private static final Logger log = LoggerFactory.getLogger(KeepalivedProcess.class);

  private final NetworkNamespace namespace;
  private final Path directory;
  private Path dumpDirectory;
  private @Nullable Process process;

  /**
   * Creates the wrapper without starting keepalived.
   *
   * @param directory the directory for the configuration, pid and log files
   */
  public KeepalivedProcess(NetworkNamespace namespace, Path directory) {
    this.namespace = namespace;
    this.directory = directory;
    this.dumpDirectory = directory;
  }

  /** Takes effect at the next start. */
  public void setDumpDirectory(Path next) {
    dumpDirectory = next;
  }

  private static Optional<Path> findExecutable() {
    return ExternalCommand.findExecutable("keepalived");
  }

  /** Returns whether keepalived is installed, and logs a warning if it is not. */
  public static boolean isInstalled() {
    boolean installed = findExecutable().isPresent();
    if (!installed) {
      log.warn("NOT RUN: there is no keepalived here (scripts/install-packages tests)");
    }
    return installed;
  }

  /**
   * Runs {@code keepalived --config-test} in the namespace whose interfaces the file refers to.
   *
   * @throws IOException if keepalived finds an error, such as an unknown keyword
   */
  public static void validateConfig(NetworkNamespace namespace, Path file)
      throws IOException, InterruptedException {
    String unused =
        namespace.run(
            findExecutable().orElseThrow().toString(),
            "--config-test",
            "--log-console",
            "--use-file=" + file.toAbsolutePath());
  }

  /** Writes the configuration that keepalived reads on the next start or {@link #reload}. */
  public KeepalivedProcess writeConfigFile(String configText) {
    try {
      Files.createDirectories(directory);
      // Add net_namespace so that keepalived switches to the balancer's network namespace. The
      // example configuration lacks this setting because it assumes a dedicated host.
      Files.writeString(configFile(), "net_namespace " + namespace.name() + "\n" + configText);
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Starts keepalived without waiting for it to become ready. */
  public KeepalivedProcess start() {
    if (process != null && process.isAlive()) {
      throw new IllegalStateException("keepalived runs in " + namespace.name());
    }
    List<String> command =
        List.of(
            findExecutable().orElseThrow().toString(),
            "--dont-fork",
            "--log-console",
            "--log-detail",
            "--vrrp",
            "--use-file=" + configFile(),
            "--pid=" + directory.resolve(PID),
            "--vrrp_pid=" + directory.resolve(VRRP_PID));
    try {
      // Delete stale pid files from a killed keepalived, as a reboot would. keepalived refuses to
      // start if a pid file names any running process.
      Files.deleteIfExists(directory.resolve(PID));
      Files.deleteIfExists(directory.resolve(VRRP_PID));
      ProcessBuilder builder = new ProcessBuilder(command);
      // Otherwise all balancers would write their dumps to the same file in /tmp.
      builder.environment().put("TMPDIR", dumpDirectory.toAbsolutePath().toString());
      process =
          builder
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.appendTo(logFile().toFile()))
              .start();
      process.getOutputStream().close();
      return this;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Makes keepalived reload its configuration (SIGHUP). */
  public void reload() {
    ExternalCommand.run(List.of("kill", "-HUP", Long.toString(requireStartedProcess().pid())))
        .assertSuccess();
  }

  /** Returns the pids of keepalived and its VRRP child, excluding short-lived check scripts. */
  public List<Long> pids() {
    ProcessHandle parent = requireStartedProcess().toHandle();
    return Stream.concat(Stream.of(parent), parent.children())
        .filter(each -> each.info().command().equals(parent.info().command()))
        .map(ProcessHandle::pid)
        .toList();
  }

  /**
   * Sends SIGKILL to keepalived and its children, and waits for it to exit. The VIP stays assigned.
   */
  public void kill() {
    Process parent = requireStartedProcess();
    // List keepalived's child processes now, but kill the parent before them, because the parent
    // would restart a killed child.
    List<ProcessHandle> children = parent.descendants().toList();
    parent.destroyForcibly();
    children.forEach(ProcessHandle::destroyForcibly);
    awaitExit(parent);
  }

  /** Stops keepalived with SIGTERM, which makes it release the VIP. */
  public void stop() {
    Process parent = requireStartedProcess();
    parent.destroy();
    awaitExit(parent);
  }

  /** Returns keepalived's log output across all restarts. */
  public String readLog() {
    try {
      return Files.exists(logFile()) ? Files.readString(logFile()) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    if (process != null && process.isAlive()) {
      kill();
    }
  }

  private Path configFile() {
    return directory.resolve("keepalived.conf");
  }

  private Path logFile() {
    return directory.resolve("keepalived.log");
  }

  private Process requireStartedProcess() {
    if (process == null) {
      throw new IllegalStateException("keepalived was never started in " + namespace.name());
    }
    return process;
  }

  private void awaitExit(Process keepalivedProcess) {
    try {
      if (!keepalivedProcess.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        keepalivedProcess.destroyForcibly();
        throw new AssertionError("keepalived did not end: " + readLog());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }
}
