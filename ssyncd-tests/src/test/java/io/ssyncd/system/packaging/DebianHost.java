package io.ssyncd.system.packaging;

import io.ssyncd.testkit.ExternalCommand;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A Debian 12 container with its own mount and PID namespaces, on an overlay file system whose
 * lower layers other hosts share. systemd does not run; a script simulates {@code systemctl} by
 * reading the unit files. Requires root and access to the Debian archive.
 */
final class DebianHost implements AutoCloseable {
  /** The timeout for one command, with enough margin for a busy machine. */
  static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(10);

  /**
   * The script that starts the container. Its init process reaps orphans, and exits after 30
   * minutes if the test never closes the host.
   */
  private static final String START_SCRIPT =
      """
      set -e
      mkdir -p "$1/changes" "$1/work" "$1/root"
      mount -t overlay -o "lowerdir=$2,upperdir=$1/changes,workdir=$1/work" overlay "$1/root"
      mount -t proc proc "$1/root/proc"
      exec chroot "$1/root" sh -c 'echo begun; for i in $(seq 1800); do sleep 1; done'
      """;

  private static final String PATH =
      "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /**
   * An apt configuration that answers prompts automatically: confirm every action, and keep
   * modified configuration files.
   */
  private static final String APT_CONFIG =
      """
      APT::Get::Assume-Yes "true";
      DPkg::Options { "--force-confold"; "--force-unsafe-io"; };
      """;

  private final List<Path> layers;
  private final Process holder;
  private final Path root;
  private final List<String> enter;

  /** Starts a host that shares this machine's network namespace. */
  DebianHost(Path dir, List<Path> below) throws IOException {
    this(dir, below, List.of());
  }

  /**
   * Starts a host.
   *
   * @param dir the directory for this host's own files
   * @param below the lower overlay layers, topmost first, which must not change while the host runs
   * @param before the command prefix that enters the host's network namespace
   */
  DebianHost(Path dir, List<Path> below, List<String> before) throws IOException {
    this.layers = Stream.concat(Stream.of(dir.resolve("changes")), below.stream()).toList();
    String lower = below.stream().map(Path::toString).collect(Collectors.joining(":"));
    List<String> begin = new ArrayList<>(before);
    begin.addAll(List.of("unshare", "--mount", "--pid", "--fork", "--kill-child"));
    begin.addAll(List.of("sh", "-c", START_SCRIPT, "sh", dir.toString(), lower));
    this.holder = new ProcessBuilder(begin).redirectErrorStream(true).start();
    BufferedReader output = holder.inputReader();
    String first = output.readLine();
    if (!"begun".equals(first)) {
      throw new IOException("no host in " + dir + ": " + first);
    }
    String init = Long.toString(holder.children().findFirst().orElseThrow().pid());
    this.root = Path.of("/proc", init, "root");
    this.enter =
        List.of(
            "nsenter", "-t", init, "-m", "-p", "-n", "-r", "-w", "env", "-i", PATH, "HOME=/root");
  }

  /**
   * Bootstraps a minimal Debian with systemd installed, to serve as the lowest overlay layer of
   * every host.
   */
  static Path bootstrapBaseLayer(Path root) throws IOException {
    ExternalCommand.run(
            root.getParent(),
            List.of(
                "mmdebstrap",
                "--variant=minbase",
                "--include=systemd",
                "--skip=cleanup/apt/lists",
                "bookworm",
                root.toString()),
            COMMAND_TIMEOUT)
        .assertSuccess();
    // Copy this machine's apt download settings, such as its proxy.
    String acquire =
        ExternalCommand.run(List.of("apt-config", "dump", "Acquire"))
            .assertSuccess()
            .stdout()
            .lines()
            .filter(line -> !line.startsWith("Acquire::IndexTargets"))
            .collect(Collectors.joining("\n"));
    Files.writeString(root.resolve("etc/apt/apt.conf.d/90test"), APT_CONFIG + acquire + "\n");
    Path systemctl = root.resolve("usr/bin/systemctl");
    Files.move(systemctl, systemctl.resolveSibling("systemctl.real"));
    ExternalCommand.run(List.of("cp", "src/test/resources/debian/systemctl", systemctl.toString()))
        .assertSuccess();
    Files.createDirectories(root.resolve("run/systemd/system"));
    return root;
  }

  /**
   * Returns this host's overlay layers, which other hosts may use as lower layers after this host
   * is closed.
   */
  List<Path> layers() {
    return layers;
  }

  /** Returns this host's root directory, as seen by the test process. */
  Path root() {
    return root;
  }

  /** Translates an absolute path on this host into a path that the test process can access. */
  Path path(String absolute) {
    return root.resolve(absolute.substring(1));
  }

  /** Runs a shell command on this host as root, in root's home directory. */
  ExternalCommand.ExitCodeAndOutput run(String command) {
    return ExternalCommand.run(Path.of("."), commandInContainer("cd; " + command), COMMAND_TIMEOUT);
  }

  /**
   * Starts an interactive process on this host. Its standard error is appended to /root/complaints.
   */
  Process start(String command) {
    try {
      return new ProcessBuilder(commandInContainer("exec " + command + " 2>>/root/complaints"))
          .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private List<String> commandInContainer(String command) {
    List<String> words = new ArrayList<>(enter);
    words.addAll(List.of("sh", "-c", command));
    return words;
  }

  /** Kills all processes on this host but keeps its files. */
  @Override
  public void close() {
    holder.destroyForcibly();
    holder.onExit().join();
  }
}
