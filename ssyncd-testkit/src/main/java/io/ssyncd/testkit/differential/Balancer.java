package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The HAProxy of one host, and an operator's commands on its admin socket. Not thread-safe. */
final class Balancer implements AutoCloseable {
  private static final Pattern TABLE_HEADING = Pattern.compile("# table: ([^,]+),");
  private static final Pattern PEERS_FLAGS = Pattern.compile(" flags=0x(\\p{XDigit}+) resync_");

  /** The flags for the resyncs from the old process and from other peers, in HAProxy's peers.c. */
  private static final long RESYNC_FINISHED = 0x3;

  private final HaproxyProcess process;
  private final String address;
  private final ConfigFiles.Setup setup;
  private boolean running;

  /** A server that has an address and is not in maintenance. */
  record ServerState(String backend, String name, int machine, boolean up) {}

  Balancer(Path directory, String address, ConfigFiles.Setup setup) throws IOException {
    this.process = new HaproxyProcess(directory);
    this.address = address;
    this.setup = setup;
  }

  String address() {
    return address;
  }

  boolean isRunning() {
    return running;
  }

  void configure(ConfigFiles files, Deployment deployment) throws IOException {
    Files.writeString(process.configFile(), files.render(setup, address, deployment));
  }

  /** Kills HAProxy if it is running, and starts it. */
  void restart() throws IOException {
    close();
    process.start();
    running = true;
  }

  /** Reloads HAProxy, and waits until the old worker has exited. */
  void reload() throws IOException {
    long oldWorker = process.workerPid();
    process.reload();
    Polling.until("the exit of the old worker on " + address, () -> !isAlive(oldWorker));
  }

  private static boolean isAlive(long pid) {
    return ProcessHandle.of(pid).isPresent();
  }

  List<ServerState> servers() throws IOException {
    List<ServerState> servers = new ArrayList<>();
    for (String line : process.command("show servers state").lines().toList()) {
      String[] columns = line.split(" ", 8);
      if (columns.length == 8 && !line.startsWith("#") && columns[6].equals("0")) {
        if (columns[4].contains(".") && !columns[3].equals("spare")) {
          servers.add(
              new ServerState(
                  columns[1], columns[3], Machines.numberOf(columns[4]), !columns[5].equals("0")));
        }
      }
    }
    return servers;
  }

  /** Returns the names of a backend's servers that are up, by machine. */
  static Map<Integer, String> usableServers(List<ServerState> servers, String backend) {
    Map<Integer, String> names = new TreeMap<>();
    servers.stream()
        .filter(server -> server.up() && server.backend().equals(backend))
        .forEach(server -> names.put(server.machine(), server.name()));
    return names;
  }

  /** Waits for DNS if the site uses it, and sets the health that the next checks would find. */
  void awaitCurrentServers(Machines machines, String dnsBackend) {
    Polling.until(
        "the current addresses and health of the servers on " + address,
        () -> {
          boolean current = true;
          List<ServerState> servers = servers();
          for (ServerState server : servers) {
            if (server.up() == machines.isDown(server.machine())) {
              current = false;
              run(
                  "set server %s/%s health %s"
                      .formatted(server.backend(), server.name(), server.up() ? "down" : "up"));
            }
          }
          Set<Integer> resolved =
              servers.stream()
                  .filter(server -> server.backend().equals(dnsBackend))
                  .map(ServerState::machine)
                  .collect(Collectors.toSet());
          return current
              && (dnsBackend.isEmpty() || resolved.equals(Set.copyOf(machines.publishedInDns())));
        });
  }

  /** Runs a command that prints nothing if it succeeds. */
  void run(String command) throws IOException {
    String response = process.command(command);
    if (!response.isBlank()) {
      throw new IOException("HAProxy on " + address + " refused '" + command + "': " + response);
    }
  }

  /** HAProxy refuses to clear an entry that a client or a peer is using, so this retries. */
  void clearEntry(String table, String key) {
    String command = "clear table " + table + " key " + key;
    Polling.until(command + " on " + address, () -> process.command(command).isBlank());
  }

  boolean hasEntry(String table, String key) throws IOException {
    return process.command("show table " + table + " key " + key).contains(" key=");
  }

  /** Until its resync has finished, HAProxy transfers no entries to its successor at a reload. */
  boolean hasFinishedResync() throws IOException {
    Matcher flags = PEERS_FLAGS.matcher(process.command("show peers"));
    return flags.find()
        && (Long.parseLong(flags.group(1), 16) & RESYNC_FINISHED) == RESYNC_FINISHED;
  }

  List<String> tables() throws IOException {
    return TABLE_HEADING
        .matcher(process.command("show table"))
        .results()
        .map(match -> match.group(1))
        .toList();
  }

  /** Writes the configuration, the servers and all entries to one file in the directory. */
  void saveState(Path directory) throws IOException {
    Path config = process.configFile();
    StringBuilder text = new StringBuilder(Files.readString(config));
    text.append(Files.readString(config.resolveSibling("haproxy.log")));
    text.append(process.command("show servers state"));
    for (String table : tables()) {
      text.append(process.command("show table " + table));
    }
    Files.writeString(directory.resolve(config.getName(config.getNameCount() - 2) + ".txt"), text);
  }

  /** Kills HAProxy, and waits until its sockets are closed. */
  @Override
  public void close() {
    if (running) {
      running = false;
      process.close();
      // The worker can outlive the master for a moment, and would answer for its successor.
      Polling.until("the end of HAProxy on " + address, () -> !respondsToCommands());
    }
    process.close();
  }

  private boolean respondsToCommands() {
    try {
      return !process.command("show version").isEmpty();
    } catch (IOException refused) {
      return false;
    }
  }
}
