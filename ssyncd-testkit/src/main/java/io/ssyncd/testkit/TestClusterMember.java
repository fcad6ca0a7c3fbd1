package io.ssyncd.testkit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * One member of a test cluster, with its files, its simulated Pounds and its daemon process. Not
 * thread-safe.
 */
public final class TestClusterMember implements AutoCloseable {
  private final String name;
  private final Host host;
  private final MemberFiles files;
  private final Map<String, String> environment;
  private final Map<String, RestartablePoundSimulator> pounds;
  private final Optional<MovableClock> clock;
  private @Nullable DaemonProcess daemon;
  private @Nullable UnpackedDistribution installed;
  private boolean suspended;

  TestClusterMember(
      String name,
      Host host,
      MemberFiles files,
      Map<String, RestartablePoundSimulator> pounds,
      Map<String, String> environment,
      Optional<MovableClock> clock) {
    this.name = name;
    this.host = host;
    this.files = files;
    this.pounds = Map.copyOf(pounds);
    this.environment = Map.copyOf(environment);
    this.clock = clock;
  }

  public String name() {
    return name;
  }

  public Host host() {
    return host;
  }

  public Path directory() {
    return files.directory();
  }

  public Path configFile() {
    return files.configFile();
  }

  public Path dataDirectory() {
    return files.dataDirectory();
  }

  public Path controlSocket() {
    return files.controlSocket();
  }

  /** Returns the default of {@code haproxy.cluster-socket}. */
  public Path clusterSocket() {
    return Path.of(controlSocket() + ".haproxy");
  }

  /** Sends an HAProxy command to the cluster socket, and returns the whole response. */
  public String sendToClusterSocket(String command) {
    try {
      return HaproxyProcess.command(clusterSocket(), command);
    } catch (IOException e) {
      throw new UncheckedIOException("The cluster socket of " + name + " has failed.", e);
    }
  }

  public Path keepalivedTrackFile() {
    return files.keepalivedTrackFile();
  }

  /** Returns the session socket path of the farm's Pound, whether or not Pound is running. */
  public Path poundSocket(String farm) {
    return files.poundDirectory().resolve("ssync_" + farm + ".socket");
  }

  public Path poundConfig(String farm) {
    return files.poundConfig(farm);
  }

  /** Returns the member's Pound for a configured farm, whether or not it is running. */
  public RestartablePoundSimulator pound(String farm) {
    RestartablePoundSimulator pound = pounds.get(farm);
    if (pound == null) {
      throw new IllegalArgumentException(name + " has no farm " + farm);
    }
    return pound;
  }

  /** Returns the member's Pounds, indexed by farm name. */
  public Map<String, RestartablePoundSimulator> pounds() {
    return pounds;
  }

  MovableClock clock() {
    return clock.orElseThrow(() -> new IllegalStateException(name + " has its machine's clock"));
  }

  /**
   * Selects the ssyncd distribution for this member; the default is the current build. It applies
   * to ssyncdctl immediately and to the daemon from its next start.
   */
  public void setInstalledDistribution(UnpackedDistribution distribution) {
    installed = distribution;
  }

  public UnpackedDistribution installedDistribution() {
    return installed == null ? UnpackedDistribution.currentBuild() : installed;
  }

  /** Starts the member's daemon without waiting for it to become ready. */
  public TestClusterMember start() {
    if (daemon != null && daemon.isAlive()) {
      throw new IllegalStateException(name + " runs");
    }
    daemon =
        DaemonProcess.start(
            installedDistribution(),
            host.commandPrefix(),
            configFile(),
            environment,
            files.logFile());
    suspended = false;
    return this;
  }

  /** Returns the most recently started daemon process, which may have exited. */
  public DaemonProcess daemonProcess() {
    if (daemon == null) {
      throw new IllegalStateException(name + " was never started");
    }
    return daemon;
  }

  /** Returns whether the daemon process exists, even if it is suspended. */
  public boolean isAlive() {
    return daemon != null && daemon.isAlive();
  }

  /** Kills the daemon with SIGKILL. */
  public void kill() {
    daemonProcess().kill();
  }

  /** Kills the daemon and its Pounds with SIGKILL, to simulate a power failure. */
  public void simulatePowerLoss() {
    daemonProcess().kill();
    pounds.values().stream()
        .filter(RestartablePoundSimulator::isAlive)
        .forEach(RestartablePoundSimulator::kill);
  }

  /** Suspends the daemon with SIGSTOP until {@link #resume}, to simulate a hung host. */
  public void suspend() {
    daemonProcess().suspend();
    suspended = true;
  }

  public void resume() {
    daemonProcess().resume();
    suspended = false;
  }

  public boolean isAliveAndNotSuspended() {
    return isAlive() && !suspended;
  }

  /** Stops the daemon with SIGTERM and returns its exit code. */
  public int stop() {
    return daemonProcess().terminateAndAwaitExitCode();
  }

  public ExternalCommand.ExitCodeAndOutput runCtl(String... args) {
    return runCtl(ExternalCommand.DEFAULT_TIMEOUT, args);
  }

  public ExternalCommand.ExitCodeAndOutput runCtl(Duration timeout, String... args) {
    List<String> command = new ArrayList<>(host.commandPrefix());
    command.add(installedDistribution().ssyncdctlPath().toString());
    command.add("--socket");
    command.add(controlSocket().toString());
    command.addAll(List.of(args));
    return ExternalCommand.run(Path.of("."), command, timeout);
  }

  /**
   * Sends a request directly to the daemon's control socket.
   *
   * @throws IOException if the daemon does not respond
   */
  public ControlSocketClient.Reply sendRequest(ObjectNode request) throws IOException {
    return ControlSocketClient.send(controlSocket(), request);
  }

  /**
   * Returns the daemon's status from the control socket, or empty if the daemon does not respond.
   */
  public Optional<JsonNode> status() {
    try {
      return isAliveAndNotSuspended()
          ? Optional.of(sendRequest(ControlSocketClient.newRequest("status")).result())
          : Optional.empty();
    } catch (IOException absent) {
      return Optional.empty();
    }
  }

  public String raftHostAndPort() {
    return host.address() + ":" + Host.PORT;
  }

  /** Deletes the data directory, to simulate a newly installed host. The daemon must be stopped. */
  public void deleteDataDirectory() {
    if (isAlive()) {
      throw new IllegalStateException(name + " runs");
    }
    try (Stream<Path> all = Files.walk(dataDirectory())) {
      for (Path one : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(one);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public boolean hasWarning(String code) {
    return status()
        .filter(
            status ->
                StreamSupport.stream(status.path("warnings").spliterator(), false)
                    .anyMatch(warning -> warning.path("code").asText().equals(code)))
        .isPresent();
  }

  /** Replaces text in the member's configuration file. The daemon is not reloaded or restarted. */
  public void replaceInConfigFile(String oldText, String newText) {
    try {
      String text = Files.readString(configFile());
      if (!text.contains(oldText)) {
        throw new IllegalArgumentException(configFile() + " does not say " + oldText);
      }
      Files.writeString(configFile(), text.replace(oldText, newText));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the log output of the member's daemon across all restarts. */
  public String readDaemonLog() {
    return daemonProcess().readLog();
  }

  public String describeStatusAndLogTail() {
    String state =
        isAlive()
            ? status().map(JsonNode::toString).orElse("runs, but does not answer")
            : "does not run";
    return DaemonCluster.MEMBER_HEADING_PREFIX
        + name
        + " at "
        + host.address()
        + ": "
        + state
        + DaemonProcess.readLogTail(files.logFile(), 40);
  }

  @Override
  public void close() {
    if (daemon != null) {
      daemon.close();
    }
    pounds.values().forEach(RestartablePoundSimulator::close);
  }
}
