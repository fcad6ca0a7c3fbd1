package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.log.net.IpLiterals;
import io.ssyncd.source.program.HaproxyCommandLine;
import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds connections to a server that HAProxy's statistics omit: those of an old process after a
 * reload, and those of a DNS slot that has lost its address.
 *
 * <p>An old process no longer listens on the admin socket, and a connection kept open to it would
 * keep it alive. This class therefore reads /proc. The daemon may not see which process owns a
 * socket, so all connections to the server's address and port count while an old process runs. If
 * HAProxy runs in another PID namespace, those count that the current process does not report.
 */
final class LingeringConnections {
  private static final Path PROC = Path.of("/proc");
  private static final Pattern PID = Pattern.compile("(?m)^Pid: (\\d+)$");

  // The columns of /proc/net/tcp. A socket that its process has closed has the inode 0.
  private static final int REMOTE_ADDRESS = 2;
  private static final int INODE = 9;

  private LingeringConnections() {}

  /**
   * Describes what may still use the server, if anything does.
   *
   * @param info the output of {@code show info}
   * @param addresses see {@link ServerRow#address}
   * @param unlisted whether the current process lacks the server
   */
  static Optional<String> describe(
      AdminSocket socket, String info, Set<String> addresses, boolean unlisted)
      throws IOException, InterruptedException {
    Matcher pid = PID.matcher(info);
    if (!pid.find()) {
      throw new IOException("the output of \"show info\" lacks Pid");
    }
    if (!HaproxyCommandLine.isHaproxy(PROC.resolve(pid.group(1)))) {
      return describeUnreported(socket, addresses);
    }
    Optional<Long> old = findOldProcess(Long.parseLong(pid.group(1)));
    if (old.isEmpty() && !unlisted) {
      return Optional.empty();
    }
    Optional<String> running = old.map(each -> "the old HAProxy process " + each + " still runs");
    if (addresses.contains("")) {
      return running;
    }
    long count = 0;
    for (String address : addresses) {
      count +=
          listConnections(PROC.resolve(old.map(String::valueOf).orElse("self")), address).size();
    }
    return count == 0
        ? Optional.empty()
        : Optional.of(describe(count) + running.map(text -> " while " + text).orElse(""));
  }

  /** Looks in the daemon's network namespace, and in that of each HAProxy that it can see. */
  private static Optional<String> describeUnreported(AdminSocket socket, Set<String> addresses)
      throws IOException, InterruptedException {
    List<Path> processes = new ArrayList<>(HaproxyCommandLine.listProcesses());
    processes.add(PROC.resolve("self"));
    List<String> lines = socket.run("show servers conn").lines().toList();
    long count = 0;
    for (String address : Lists.filter(addresses, each -> !each.isEmpty())) {
      Set<String> connections = new HashSet<>();
      for (Path process : processes) {
        connections.addAll(listConnections(process, address));
      }
      count += Math.max(0, connections.size() - countReported(lines, address));
    }
    return count == 0
        ? Optional.empty()
        : Optional.of(describe(count) + " of an old HAProxy process or another program");
  }

  /** Sums the used and the idle connections in the output of {@code show servers conn}. */
  private static long countReported(List<String> lines, String address) {
    // The heading starts with a number sign.
    List<String> heading = lines.isEmpty() ? List.of() : List.of(lines.get(0).split(" ", -1));
    long count = 0;
    for (String line : lines) {
      String[] columns = line.split(" ", -1);
      for (String name : List.of("used_cur", "idle_cur")) {
        int index = heading.indexOf(name) - 1;
        if (index > 3 && index < columns.length && address.equals(columns[2] + ":" + columns[3])) {
          count += Long.parseLong(columns[index]);
        }
      }
    }
    return count;
  }

  private static String describe(long connections) {
    return connections + (connections == 1 ? " open connection" : " open connections");
  }

  /**
   * Finds another process of the same program, apart from the master, that {@code -sf} names or
   * that has the same configuration file.
   */
  private static Optional<Long> findOldProcess(long worker) {
    List<String> arguments = readWords(worker, "cmdline");
    List<String> program = readWords(worker, "comm");
    String file = configurationFile(arguments);
    long master =
        ProcessHandle.of(worker)
            .flatMap(ProcessHandle::parent)
            .map(ProcessHandle::pid)
            .orElse(worker);
    return ProcessHandle.allProcesses()
        .map(ProcessHandle::pid)
        .filter(pid -> pid != worker && pid != master && readWords(pid, "comm").equals(program))
        .filter(
            pid -> {
              String other = configurationFile(readWords(pid, "cmdline"));
              return !other.isEmpty() && (other.equals(file) || arguments.contains(pid.toString()));
            })
        .findFirst();
  }

  private static String configurationFile(List<String> arguments) {
    return arguments.stream()
        .dropWhile(word -> !word.equals("-f") && !word.equals("--"))
        .skip(1)
        .findFirst()
        .orElse("");
  }

  private static List<String> readWords(long pid, String file) {
    try {
      return List.of(
          Files.readString(PROC.resolve(pid + "/" + file), StandardCharsets.ISO_8859_1)
              .split("\0", -1));
    } catch (IOException exited) {
      return List.of();
    }
  }

  /**
   * Returns the inodes of the sockets in a process's network namespace. A server with the port 0
   * uses its clients' ports.
   */
  private static List<String> listConnections(Path process, String address) throws IOException {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon);
    int port = Integer.parseInt(address.substring(colon + 1));
    // The kernel prints 32-bit words in the host's byte order.
    ByteBuffer bytes =
        ByteBuffer.wrap(
                IpLiterals.parse(host)
                    .orElseThrow(() -> new UnknownHostException(host))
                    .getAddress())
            .order(ByteOrder.nativeOrder());
    Path table = process.resolve(bytes.remaining() == Integer.BYTES ? "net/tcp" : "net/tcp6");
    StringBuilder hex = new StringBuilder();
    while (bytes.hasRemaining()) {
      hex.append("%08X".formatted(bytes.getInt()));
    }
    String remote = hex + (port == 0 ? ":" : ":%04X".formatted(port));
    try (Stream<String> lines = Files.lines(table)) {
      return lines
          .filter(line -> line.contains(remote))
          .map(line -> line.strip().split(" +", -1))
          .filter(
              columns -> columns[REMOTE_ADDRESS].startsWith(remote) && !columns[INODE].equals("0"))
          .map(columns -> columns[INODE])
          .toList();
    } catch (NoSuchFileException exited) {
      return List.of();
    }
  }
}
