package io.ssyncd.system.legacy;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.PoundSimulatorProcess;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.awaitility.Awaitility;

/**
 * One host of a two-member cluster in pair mode, which is configured by legacy flags instead of a
 * file. Runs background daemons, {@code ssyncdctl} and simulated Pounds. Not thread-safe.
 */
public final class PairHost implements AutoCloseable {
  private final Path dir;
  private final Path data;
  private final Path socket;
  private final Path log;
  private final List<String> commandPrefix;
  private final List<String> flags;
  private final List<PoundSimulatorProcess> pounds = new ArrayList<>();

  private PairHost(
      Path dir, Path data, Path socket, Path log, List<String> commandPrefix, List<String> flags) {
    this.dir = dir;
    this.data = data;
    this.socket = socket;
    this.log = log;
    this.commandPrefix = commandPrefix;
    this.flags = flags;
  }

  private static String path() {
    return "PATH="
        + UnpackedDistribution.currentBuild().home().resolve("bin")
        + ":"
        + System.getenv("PATH");
  }

  /**
   * Creates a host that runs directly on this machine, with its data, log and control socket below
   * {@code dir}.
   */
  static PairHost onLocalMachine(Path dir) throws IOException {
    Files.createDirectories(dir);
    Path socket = dir.resolve("run/s.sock");
    return new PairHost(
        dir,
        dir.resolve("data"),
        socket,
        dir.resolve("ssyncd.log"),
        List.of("env", path(), "SSYNCD_SOCKET=" + socket),
        List.of(
            "--data-dir", dir.resolve("data").toString(),
            "--log-file", dir.resolve("ssyncd.log").toString()));
  }

  /**
   * Creates a host in the given network namespace, with private /var/lib, /var/log and /run
   * directories.
   */
  public static PairHost inNamespace(Path dir, String namespace) throws IOException {
    for (String own : List.of("lib", "log", "run")) {
      Files.createDirectories(dir.resolve(own));
    }
    String mounts =
        "mount --bind \"$0/lib\" /var/lib && mount --bind \"$0/log\" /var/log"
            + " && mount --bind \"$0/run\" /run && exec \"$@\"";
    return new PairHost(
        dir,
        dir.resolve("lib/ssyncd"),
        dir.resolve("run/ssyncd/ssyncd.sock"),
        dir.resolve("log/ssyncd/ssyncd.log"),
        List.of(
            "ip", "netns", "exec", namespace, "sh", "-c", mounts, dir.toString(), "env", path()),
        List.of());
  }

  /** Runs a program on the host. */
  public ExternalCommand.ExitCodeAndOutput run(String... words) {
    List<String> command = new ArrayList<>(commandPrefix);
    command.addAll(List.of(words));
    return ExternalCommand.run(command);
  }

  /** Runs {@code ssyncd -d} with the given arguments and this host's path flags. */
  public ExternalCommand.ExitCodeAndOutput start(String... args) {
    List<String> words = new ArrayList<>(List.of("ssyncd", "-d"));
    words.addAll(List.of(args));
    words.addAll(flags);
    return run(words.toArray(String[]::new));
  }

  /** Runs {@code ssyncdctl} on this host. */
  public ExternalCommand.ExitCodeAndOutput runCtl(String... args) {
    List<String> words = new ArrayList<>(List.of("ssyncdctl"));
    words.addAll(List.of(args));
    return run(words.toArray(String[]::new));
  }

  /**
   * Starts a simulated Pound for the farm. {@link #poundFlags} returns the daemon flags that locate
   * this Pound.
   */
  public PoundSimulatorProcess startPound(Farm farm, String... arguments) throws IOException {
    PoundSimulatorProcess pound =
        PoundSimulatorProcess.start(dir.resolve("pound"), farm, arguments);
    pounds.add(pound);
    return pound;
  }

  public String[] poundFlags() {
    Path at = dir.resolve("pound");
    return new String[] {
      "--pound-config", at.resolve("%s.cfg").toString(), "--pound-sockets", at.toString()
    };
  }

  /** Returns the daemon's status, or empty if no daemon responds. */
  public Optional<JsonNode> status() {
    return query("status");
  }

  private Optional<JsonNode> query(String command) {
    try {
      return Optional.of(
          ControlSocketClient.send(socket, ControlSocketClient.newRequest(command)).result());
    } catch (IOException absent) {
      return Optional.empty();
    }
  }

  /** Returns the number of replicated sessions of the farm, or 0 if no daemon responds. */
  public int sessionCount(String farm) {
    return status().map(s -> s.path("sessions").path("http").path(farm).asInt()).orElse(0);
  }

  /** Returns the number of voting members that the daemon reports, or 0 if no daemon responds. */
  public int voterCount() {
    int voters = 0;
    Optional<JsonNode> members = status().map(s -> s.path("members"));
    if (members.isPresent()) {
      for (JsonNode member : members.get()) {
        voters += member.path("voter").asBoolean() ? 1 : 0;
      }
    }
    return voters;
  }

  /** Returns the process ID of the daemon that listens on the control socket. */
  public long pid() {
    return query("ping").orElseThrow().path("pid").asLong();
  }

  /** Kills the daemon with SIGKILL and waits for it to exit. */
  public void kill() {
    kill(pid());
  }

  private void kill(long pid) {
    ExternalCommand.run(List.of("kill", "-9", Long.toString(pid))).assertSuccess();
    await("the end of process " + pid, () -> !isRunning(pid));
  }

  private static boolean isRunning(long pid) {
    try {
      String stat =
          Files.readString(Path.of("/proc/" + pid + "/stat"), StandardCharsets.ISO_8859_1);
      return stat.charAt(stat.lastIndexOf(')') + 2) != 'Z';
    } catch (IOException gone) {
      return false;
    }
  }

  /** Waits for a condition. On timeout, fails with the daemon's status and log. */
  public void await(String what, BooleanSupplier condition) {
    try {
      Awaitility.await(what).atMost(DaemonCluster.TIMEOUT).until(condition::getAsBoolean);
    } catch (RuntimeException e) {
      throw new AssertionError(what + "\n" + status().orElse(null) + "\n" + output(), e);
    }
  }

  /** Returns the contents of the daemon's log file on this host. */
  String output() {
    try {
      return Files.exists(log) ? Files.readString(log, StandardCharsets.ISO_8859_1) : "(no log)";
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  Path dataDirectory() {
    return data;
  }

  @Override
  public void close() {
    pounds.forEach(PoundSimulatorProcess::close);
    // Try both ways to find the PID: a backup that waits for its master holds no lock, and a
    // starting daemon has the lock but no control socket yet.
    query("ping")
        .map(response -> response.path("pid").asLong())
        .or(this::lockHolderPid)
        .filter(PairHost::isDaemon)
        .ifPresent(this::kill);
  }

  /**
   * Returns whether the PID belongs to an ssyncd daemon. The PID of an exited daemon may have been
   * reused.
   */
  private static boolean isDaemon(long pid) {
    try {
      return Files.readString(Path.of("/proc/" + pid + "/cmdline"), StandardCharsets.ISO_8859_1)
          .contains("io.ssyncd.daemon.Main");
    } catch (IOException gone) {
      return false;
    }
  }

  private Optional<Long> lockHolderPid() {
    try {
      return Optional.of(Long.parseLong(Files.readString(data.resolve("lock")).strip()));
    } catch (IOException | NumberFormatException noLockHolder) {
      return Optional.empty();
    }
  }
}
