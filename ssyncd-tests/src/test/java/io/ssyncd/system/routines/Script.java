package io.ssyncd.system.routines;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;

/**
 * The steps of one round. A {@link Routine} writes all of them before the first one runs, so they
 * depend only on the seed. A script does not say what clients should get.
 */
final class Script {
  interface Action {
    void run(Round round) throws Exception;
  }

  enum Kind {
    CHANGE,
    WAIT,
    CHECKPOINT
  }

  record Step(Kind kind, String text, Action action) {}

  final Way way;
  final Random random;
  final List<Step> steps = new ArrayList<>();

  /** The order in which the script visits the balancers. */
  final List<Integer> balancers = new ArrayList<>(Sites.ALL);

  /** The requests whose responses are compared. */
  final List<String> paths = new ArrayList<>();

  /** The frontend's rules, for the next {@link #writeConfig}. */
  final List<String> rules = new ArrayList<>();

  /** The backend's lines by server name, for the next {@link #writeConfig}. */
  final Map<String, String> servers = new LinkedHashMap<>();

  /** The lines of the map or ACL file {@code $LIST}, for the next {@link #writeList}. */
  final List<String> list = new ArrayList<>();

  private final int number;
  private final int pausePercent;

  /** The balancer whose turn it is to use the cluster socket in {@link #sendInTurn}. */
  private final int sender;

  private int machines;

  Script(int number, Way way, Random random) {
    this.way = way;
    this.number = number;
    this.random = random;
    pausePercent = pick(0, 10, 40);
    sender = anyBalancer();
    Collections.shuffle(balancers, random);
  }

  @SafeVarargs
  final <T> T pick(T... choices) {
    return choices[random.nextInt(choices.length)];
  }

  int anyBalancer() {
    return pick(0, 1, 2);
  }

  boolean usesTables() {
    return rules.stream().anyMatch(rule -> rule.contains("table_"));
  }

  boolean usesDnsSlots() {
    return servers.values().stream().anyMatch(line -> line.matches("server-template.*resolvers.*"));
  }

  boolean usesStateFile() {
    return servers.containsValue(ServerRoutines.LOAD_STATE);
  }

  String newMachine() {
    return Sites.machine(++machines);
  }

  /** Returns a client's address that no other round uses, and compares its responses. */
  String newClient() {
    String client = "10." + number / 256 + "." + number % 256 + "." + (paths.size() + 1);
    paths.add("/?client=" + client);
    return client;
  }

  void putServer(String name, String settings) {
    servers.put(name, "server " + name + " " + settings);
  }

  /** Loads the files on all balancers. Every routine begins with this step. */
  void start(String backend) {
    if (!servers.isEmpty()) {
      paths.add(Balancer.APPLICATION);
    }
    String frontend = lines(rules);
    String backendLines = lines(servers.values());
    String entries = lines(list);
    await(
        "start with " + servers.values() + " and $LIST " + list,
        round -> round.start(backend + number, frontend, backendLines, entries));
  }

  void start() {
    start("app");
  }

  /** Sends commands to one balancer's socket of this script's way, each on its own connection. */
  void send(int lb, String... commands) {
    for (String command : commands) {
      change(lb, command, round -> round.send(lb, command));
      mayPause();
    }
  }

  /** Sends commands that must reach the same socket, so no disturbance begins between them. */
  void sendTogether(int lb, List<String> commands) {
    change(
        lb,
        String.join(", ", commands),
        round -> {
          for (String command : commands) {
            round.send(lb, command);
          }
        });
  }

  /** Sends commands that are meant for all balancers. */
  void sendToEach(String... commands) {
    (way == Way.OWN_SOCKETS ? balancers : List.of(anyBalancer())).forEach(lb -> send(lb, commands));
  }

  /** Like {@link #sendToEach}, for a caller that visits the balancers itself. */
  void sendInTurn(int lb, String... commands) {
    if (way == Way.OWN_SOCKETS || lb == sender) {
      send(lb, commands);
    }
  }

  void writeConfig(int lb) {
    String frontend = lines(rules);
    String backend = lines(servers.values());
    change(
        lb,
        "write " + servers.values(),
        round -> round.edit(lb, each -> each.configure(frontend, backend)));
  }

  void writeList(int lb) {
    String entries = lines(list);
    change(
        lb, "write $LIST " + list, round -> round.edit(lb, each -> each.write("$LIST", entries)));
  }

  void reload(int lb) {
    change(lb, "reload", round -> round.reload(lb));
    mayPause();
  }

  void reloadEach() {
    balancers.forEach(this::reload);
  }

  /** Writes all files and reloads, on one balancer after another. */
  void deploy() {
    for (int lb : balancers) {
      writeConfig(lb);
      writeList(lb);
      reload(lb);
    }
  }

  void publishInDns(String... addresses) {
    await("DNS returns " + List.of(addresses), round -> round.publishInDns(List.of(addresses)));
  }

  /** Requires that each balancer responds as its plain counterpart does. */
  void compare() {
    steps.add(new Step(Kind.CHECKPOINT, "compare", Round::compare));
  }

  void change(int lb, String text, Action action) {
    steps.add(new Step(Kind.CHANGE, Sites.name(lb) + ": " + text, action));
  }

  void await(String text, Action action) {
    steps.add(new Step(Kind.WAIT, text, action));
  }

  /** A pause stands for an SSH login or a script's sleep. */
  private void mayPause() {
    if (random.nextInt(100) < pausePercent) {
      Duration pause = Duration.ofMillis(pick(100, 500));
      await("", round -> round.watchClients(pause));
    }
  }

  private static String lines(Collection<String> lines) {
    return lines.stream().map(line -> line + "\n").collect(Collectors.joining());
  }
}
