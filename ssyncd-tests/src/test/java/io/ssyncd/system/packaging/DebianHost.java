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
 * A Debian 12 with files, processes and mounts of its own, which end with it. It shares the layers
 * below its files with other hosts. Nothing boots in it: what is said to {@code systemctl} a script
 * does, by the lines of the unit. Needs root, and Debian's archive.
 */
final class DebianHost implements AutoCloseable {
  /** The longest that one command takes, on a busy machine too. */
  static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(10);

  /** Its first process buries whoever ends; one that nobody closed ends by itself. */
  private static final String BEGIN =
      """
      set -e
      mkdir -p "$1/changes" "$1/work" "$1/root"
      mount -t overlay -o "lowerdir=$2,upperdir=$1/changes,workdir=$1/work" overlay "$1/root"
      mount -t proc proc "$1/root/proc"
      exec chroot "$1/root" sh -c 'echo begun; for i in $(seq 1800); do sleep 1; done'
      """;

  private static final String PATH =
      "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /** What somebody answers who sits there: yes, and keep my file. */
  private static final String ANSWERS =
      """
      APT::Get::Assume-Yes "true";
      DPkg::Options { "--force-confold"; "--force-unsafe-io"; };
      """;

  private final List<Path> layers;
  private final Process holder;
  private final Path root;
  private final List<String> enter;

  /** One on this machine's network. */
  DebianHost(Path dir, List<Path> below) throws IOException {
    this(dir, below, List.of());
  }

  /**
   * Begins one.
   *
   * @param dir where its own files go
   * @param below what it has besides, the uppermost first; nobody changes these meanwhile
   * @param before words before a command that is to run in its network
   */
  DebianHost(Path dir, List<Path> below, List<String> before) throws IOException {
    this.layers = Stream.concat(Stream.of(dir.resolve("changes")), below.stream()).toList();
    String lower = below.stream().map(Path::toString).collect(Collectors.joining(":"));
    List<String> begin = new ArrayList<>(before);
    begin.addAll(List.of("unshare", "--mount", "--pid", "--fork", "--kill-child"));
    begin.addAll(List.of("sh", "-c", BEGIN, "sh", dir.toString(), lower));
    this.holder = new ProcessBuilder(begin).redirectErrorStream(true).start();
    BufferedReader said = holder.inputReader();
    String first = said.readLine();
    if (!"begun".equals(first)) {
      throw new IOException("no host in " + dir + ": " + first);
    }
    String init = Long.toString(holder.children().findFirst().orElseThrow().pid());
    this.root = Path.of("/proc", init, "root");
    this.enter =
        List.of(
            "nsenter", "-t", init, "-m", "-p", "-n", "-r", "-w", "env", "-i", PATH, "HOME=/root");
  }

  /** A bare Debian, and systemd, which a host has that boots: the lowest layer of all. */
  static Path bare(Path root) throws IOException {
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
    // Packages come in the way in which they come to this machine.
    String acquire =
        ExternalCommand.run(List.of("apt-config", "dump", "Acquire"))
            .assertSuccess()
            .out()
            .lines()
            .filter(line -> !line.startsWith("Acquire::IndexTargets"))
            .collect(Collectors.joining("\n"));
    Files.writeString(root.resolve("etc/apt/apt.conf.d/90test"), ANSWERS + acquire + "\n");
    Path systemctl = root.resolve("usr/bin/systemctl");
    Files.move(systemctl, systemctl.resolveSibling("systemctl.real"));
    ExternalCommand.run(List.of("cp", "src/test/resources/debian/systemctl", systemctl.toString()))
        .assertSuccess();
    Files.createDirectories(root.resolve("run/systemd/system"));
    return root;
  }

  /** What others may have below their files once this one is closed. */
  List<Path> layers() {
    return layers;
  }

  /** Its files, as seen from outside. */
  Path root() {
    return root;
  }

  /** A path of this host, as seen from outside. */
  Path path(String absolute) {
    return root.resolve(absolute.substring(1));
  }

  /** Gives a command, as root does in his home directory. */
  ExternalCommand.Result run(String command) {
    return ExternalCommand.run(Path.of("."), inside("cd; " + command), COMMAND_TIMEOUT);
  }

  /** Starts something that is talked to; what it complains of is in a file of root's. */
  Process start(String command) {
    try {
      return new ProcessBuilder(inside("exec " + command + " 2>>/root/complaints")).start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private List<String> inside(String command) {
    List<String> words = new ArrayList<>(enter);
    words.addAll(List.of("sh", "-c", command));
    return words;
  }

  /** Ends all its processes; the files stay. */
  @Override
  public void close() {
    holder.destroyForcibly();
    holder.onExit().join();
  }
}
