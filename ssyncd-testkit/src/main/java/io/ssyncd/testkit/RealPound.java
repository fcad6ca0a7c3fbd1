package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;

/**
 * Runs a real Pound 2.8a.15 with its session socket enabled ({@code -s}). Requires root. The
 * environment variable {@code SSYNCD_POUND} names the binary, and poundctl must be in the same
 * directory. Pound must be built with its supervisor process ({@code -DUPER}), which its CMake
 * build omits.
 *
 * <p>Pound always creates its session socket in /tmp. Pound therefore runs in a private mount
 * namespace in which the test directory is mounted on /tmp.
 *
 * <p>A listener or backend with port 0 gets a free port. This class runs an HTTP server for each
 * such backend; the caller must run the servers of all other backends.
 *
 * <p>The session socket is available immediately, but Pound serves HTTP requests only 2 s after a
 * start or restart.
 */
public final class RealPound implements PoundProcess {
  private static final Duration START_TIMEOUT = Duration.ofSeconds(20);
  private static final int MIN_PORT = 20_000;
  private static final int MAX_PORT = 32_000;
  private static final int MAX_PORT_TRIES = 1_000;

  private final Path directory;
  private Farm farm;
  private Farm configured;
  private final Path config;
  private final Path log;
  private final BackendServers backends = new BackendServers();
  private final List<Farm.SimulatedBackend> failedBackends = new ArrayList<>();
  private PoundctlRunner poundctl;
  private Process process;
  private ProcessHandle worker;

  private RealPound(Path directory, Farm wanted) throws IOException {
    this.directory = Files.createDirectories(directory).toRealPath();
    this.farm = assignFreePortsAndStartBackends(wanted);
    this.config = this.directory.resolve(farm.name() + ".cfg");
    this.log = this.directory.resolve("pound.log");
    writeConfigFile(farm);
    this.poundctl = poundctl();
    this.process = launch();
    try {
      this.worker = awaitNewListeningWorker(-1);
    } catch (RuntimeException e) {
      close();
      throw e;
    }
  }

  private PoundctlRunner poundctl() {
    return new PoundctlRunner(
        binary().resolveSibling("poundctl"), directory.resolve("pound.ctl"), farm);
  }

  @Override
  public void writeConfigFile(Farm changed) throws IOException {
    Files.writeString(
        config,
        PoundCfgWriter.write(
            changed,
            "Daemon 0",
            "LogFacility -",
            "Alive 1",
            "Grace 1",
            "ThreadModel dynamic",
            "Control \"/tmp/pound.ctl\""));
    configured = changed;
  }

  @Override
  public void restartWithCurrentConfig() throws IOException {
    killAllProcesses();
    Files.deleteIfExists(sessionSocket());
    Files.deleteIfExists(directory.resolve("pound.ctl"));
    farm = configured;
    poundctl = poundctl();
    process = launch();
    worker = awaitNewListeningWorker(-1);
  }

  /** Returns why a real Pound cannot run on this machine, or empty if it can. */
  public static Optional<String> unavailableReason() {
    String binary = System.getenv(REAL_POUND);
    if (binary == null || binary.isBlank()) {
      return Optional.of(REAL_POUND + " is not set");
    }
    if (!Files.isExecutable(Path.of(binary))) {
      return Optional.of(REAL_POUND + " names no executable: " + binary);
    }
    return "root".equals(System.getProperty("user.name"))
        ? Optional.empty()
        : Optional.of("a mount namespace needs root");
  }

  /** Starts a real Pound and waits for its session socket. */
  public static RealPound start(Path directory, Farm farm) throws IOException {
    Optional<String> reason = unavailableReason();
    if (reason.isPresent()) {
      throw new IOException(reason.get());
    }
    return new RealPound(directory, farm);
  }

  private static Path binary() {
    return Path.of(String.valueOf(System.getenv(REAL_POUND)));
  }

  /**
   * Returns a copy of the farm in which each listener or backend with port 0 has a free port
   * instead. Also starts an HTTP server for each such backend.
   */
  private Farm assignFreePortsAndStartBackends(Farm farm) throws IOException {
    List<Farm.SimulatedListener> listeners = new ArrayList<>();
    for (Farm.SimulatedListener l : farm.listeners()) {
      List<Farm.SimulatedService> services = new ArrayList<>();
      for (Farm.SimulatedService s : l.services()) {
        List<Farm.SimulatedBackend> backends = new ArrayList<>();
        for (Farm.SimulatedBackend backend : s.backends()) {
          backends.add(assignFreePort(backend));
        }
        Farm.SimulatedBackend emergency = s.emergency();
        services.add(
            new Farm.SimulatedService(
                s.name(),
                s.type(),
                s.id(),
                s.ttlSeconds(),
                backends,
                emergency == null ? null : assignFreePort(emergency),
                s.path()));
      }
      listeners.add(
          l.port() == 0
              ? new Farm.SimulatedListener("127.0.0.1", findFreePort("127.0.0.1"), services)
              : new Farm.SimulatedListener(l.address(), l.port(), services));
    }
    return new Farm(farm.name(), listeners, farm.globalServices());
  }

  private Farm.SimulatedBackend assignFreePort(Farm.SimulatedBackend backend) throws IOException {
    if (backend.isRedirect() || backend.port() != 0) {
      return backend;
    }
    Farm.SimulatedBackend found =
        new Farm.SimulatedBackend(
            backend.address(),
            findFreePort(backend.address()),
            backend.priority(),
            backend.disabled());
    backends.start(found);
    return found;
  }

  /**
   * Returns a free port below the ephemeral range (ip_local_port_range), so that no outgoing
   * connection takes it before Pound binds it.
   */
  private static int findFreePort(String address) throws IOException {
    for (int tries = 0; tries < MAX_PORT_TRIES; tries++) {
      int port = ThreadLocalRandom.current().nextInt(MIN_PORT, MAX_PORT);
      try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getByName(address))) {
        return socket.getLocalPort();
      } catch (BindException e) {
        // The random port is in use, so the loop tries another port.
      }
    }
    throw new BindException("no free port at " + address);
  }

  private Process launch() throws IOException {
    Files.copy(binary(), directory.resolve("pound"), StandardCopyOption.REPLACE_EXISTING);
    String script =
        "mount --bind \"$1\" /tmp && cd /tmp && exec ./pound -s -f \"$2\" -p" + " /tmp/pound.pid";
    String file = "/tmp/" + config.getFileName();
    return new ProcessBuilder("unshare", "-m", "sh", "-c", script, "sh", directory.toString(), file)
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
        .start();
  }

  /** Waits until Pound has a worker process with a new pid and its sockets exist. */
  private ProcessHandle awaitNewListeningWorker(long previousPid) {
    return Awaitility.await("a listening worker of Pound, which must be built with -DUPER")
        .atMost(START_TIMEOUT)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> findReadyNewWorker(previousPid), Optional::isPresent)
        .orElseThrow();
  }

  /**
   * Returns Pound's new worker process once the session and control sockets exist, or empty until
   * then.
   */
  private Optional<ProcessHandle> findReadyNewWorker(long previousWorkerPid) throws IOException {
    if (!process.isAlive()) {
      throw new IllegalStateException("Pound did not start: " + readLog());
    }
    boolean socketsExist =
        Files.exists(sessionSocket()) && Files.exists(directory.resolve("pound.ctl"));
    return socketsExist
        ? process.children().filter(child -> child.pid() != previousWorkerPid).findFirst()
        : Optional.empty();
  }

  @Override
  public Farm farm() {
    return farm;
  }

  @Override
  public Path configFile() {
    return config;
  }

  @Override
  public Path sessionSocket() {
    return directory.resolve("ssync_" + farm.name() + ".socket");
  }

  @Override
  public long pid() {
    return worker.pid();
  }

  @Override
  public boolean isAlive() {
    // A killed worker counts as alive until init has reaped it.
    return process.isAlive() && worker.isAlive();
  }

  @Override
  public void restartWorker() throws IOException {
    // The new worker takes every backend for alive, and may send the next test's client to any.
    while (!failedBackends.isEmpty()) {
      backends.start(failedBackends.remove(0));
    }
    // Delete the session socket file first, so that its reappearance shows that the new worker
    // process is listening. Look up the process to kill among Pound's children, because the field
    // "worker" is stale if Pound has replaced a crashed worker.
    Files.deleteIfExists(sessionSocket());
    ProcessHandle current = process.children().findFirst().orElse(worker);
    current.destroyForcibly();
    worker = awaitNewListeningWorker(current.pid());
  }

  @Override
  public void sendClientRequest(int listener, int service, byte[] key) throws IOException {
    PoundHttpClient.fetchStatusLine(farm, listener, service, key);
  }

  @Override
  public void addSession(int listener, int service, byte[] key, int backend) throws IOException {
    poundctl.run("-N", "" + listener, "" + service, formatKeyAsPoundctlArgument(key), "" + backend);
  }

  @Override
  public void deleteSession(int listener, int service, byte[] key) throws IOException {
    poundctl.run("-n", "" + listener, "" + service, formatKeyAsPoundctlArgument(key));
  }

  @Override
  public void deleteBackendSessions(int listener, int service, int backend) throws IOException {
    poundctl.run("-f", "" + listener, "" + service, "" + backend);
  }

  @Override
  public void setBackendDisabled(int listener, int service, int backend, boolean disabled)
      throws IOException {
    poundctl.run(disabled ? "-b" : "-B", "" + listener, "" + service, "" + backend);
  }

  @Override
  public void simulateBackendFailure(int listener, int service, int backend) throws IOException {
    SimulatedSession session =
        sessions().stream()
            .filter(
                s -> s.listener() == listener && s.service() == service && s.backend() == backend)
            .findFirst()
            .orElseThrow(() -> new IllegalStateException("the backend has no session"));
    Farm.SimulatedBackend failed =
        farm.listeners().get(listener).services().get(service).backends().get(backend);
    backends.stop(failed);
    failedBackends.add(failed);
    sendClientRequest(listener, service, session.key());
  }

  private static String formatKeyAsPoundctlArgument(byte[] key) {
    for (byte b : key) {
      if (b < 0x20) {
        throw new IllegalArgumentException("not a key for a command line");
      }
    }
    return new String(key, StandardCharsets.US_ASCII);
  }

  @Override
  public List<SimulatedSession> sessions() throws IOException {
    return poundctl.sessions();
  }

  @Override
  public String readLog() {
    try {
      return Files.exists(log) ? Files.readString(log, StandardCharsets.ISO_8859_1) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    killAllProcesses();
    backends.close();
  }

  /**
   * Kills Pound and its children with SIGKILL, because the worker may be hung after heap
   * corruption.
   */
  private void killAllProcesses() {
    List<ProcessHandle> all = new ArrayList<>(process.descendants().toList());
    process.destroyForcibly();
    all.forEach(ProcessHandle::destroyForcibly);
    try {
      if (!process.waitFor(10, TimeUnit.SECONDS)) {
        throw new IllegalStateException("Pound " + process.pid() + " does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
