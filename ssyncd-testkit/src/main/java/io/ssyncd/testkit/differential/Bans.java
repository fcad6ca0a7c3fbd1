package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.differential.Comparison.Expectation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.IntPredicate;

/**
 * The clients that an operator bans and unbans in every round, whatever its site.
 *
 * <p>The rule: after each step, every running HAProxy treats each client as the operator's last
 * command says. A change has {@link Polling#SHARING_LIMIT} to reach a balancer, counted from the
 * command or from the return of that balancer's daemon. From then on, one wrong response is a
 * fault.
 */
final class Bans {
  /** The frontend and the tables, which {@link ConfigFiles} adds to every site. */
  static final String SECTIONS =
      """
      frontend gate
          mode http
          $GATE
          http-request track-sc0 src table gate-tracked@ if { path /tracked }
          http-request deny if { src,table_gpt0(gate-tracked@) gt 0 }
          http-request deny if { src,table_gpt0(gate-tagged@) gt 0 }
          http-request deny if { src,in_table(gate-listed@) }
          http-request return status 200
      backend gate-tracked@
          stick-table type ip size 1k expire 1h store gpt0 peers ssyncd
      backend gate-tagged@
          stick-table type ip size 1k store gpt0 peers ssyncd
      backend gate-listed@
          stick-table type ip size 1k expire 1h store gpt0 peers ssyncd
      backend gate-flooded@
          stick-table type integer size 2k expire 1h store gpt0 peers ssyncd
      """;

  static final String TABLE_PREFIX = "gate-";
  static final int PORT = 8001;

  /** Gives the clients IPv4 addresses and plain HTTP. */
  private static final Site GATE = Site.of("gate", "");

  private static final int FIRST_CLIENT = 20_000;
  private static final int CLIENTS = 9;

  /** Exceeds the size of the flooded table. */
  private static final int KEYS_PER_FLOOD = 3_000;

  private static final int KEYS_PER_COMMAND = 100;

  private enum Kind {
    /** The ban is a tag, and each request refreshes or recreates the entry. */
    TRACKED("gate-tracked@", "/tracked"),
    /** The ban is a tag that requests only read. */
    TAGGED("gate-tagged@", "/"),
    /** The ban is the entry's presence, so only a deletion lifts it. */
    LISTED("gate-listed@", "/");

    final String table;
    final String path;

    Kind(String table, String path) {
      this.table = table;
      this.path = path;
    }
  }

  private enum Command {
    NONE,
    BAN,
    SET_TABLE,
    CLEAR_TABLE,
    UNBAN
  }

  private static final class Client {
    final int number;
    final Kind kind;
    final List<String> history = new ArrayList<>();
    Command last = Command.NONE;

    /** The balancers that the last command may not have reached yet. */
    final Set<Integer> unreached = new HashSet<>();

    Client(int number, Kind kind) {
      this.number = number;
      this.kind = kind;
    }

    String address() {
      return Request.address(GATE, number);
    }

    Expectation expected() {
      return last == Command.BAN ? Expectation.DENIED : Expectation.SERVED;
    }
  }

  private final Testbed testbed;
  private final ConfigFiles files;
  private final IntPredicate serves;
  private final List<Comparison> comparisons;
  private final List<Client> clients = new ArrayList<>();
  private int floodedKeys;

  /** The results are appended to {@code comparisons}. */
  Bans(Testbed testbed, ConfigFiles files, IntPredicate serves, List<Comparison> comparisons) {
    this.serves = serves;
    this.testbed = testbed;
    this.files = files;
    this.comparisons = comparisons;
    for (int i = 0; i < CLIENTS; i++) {
      clients.add(new Client(FIRST_CLIENT + i, Kind.values()[i % Kind.values().length]));
    }
  }

  /**
   * Bans or unbans about two thirds of the clients, and then compares all of them.
   *
   * @param sources the balancers on which the operator may run a command
   */
  void change(List<Integer> sources, boolean hasQuorum, Random random) throws IOException {
    // This also waits for the end of the holds, so that the commands meet filled tables.
    compare();
    boolean mayUnban = hasQuorum;
    for (Client client : clients) {
      int source = sources.get(random.nextInt(sources.size()));
      if (random.nextInt(3) > 0) {
        Command command =
            client.last == Command.BAN ? chooseLift(client, mayUnban, random) : Command.BAN;
        // One unban in each step keeps a round short, because it waits for every balancer.
        mayUnban &= command != Command.UNBAN;
        run(command, client, source);
      }
    }
    compare();
  }

  private Command chooseLift(Client client, boolean mayUnban, Random random) {
    List<Command> lifts = new ArrayList<>();
    if (client.kind != Kind.LISTED) {
      lifts.add(Command.SET_TABLE);
    }
    if (testbed.ssyncd.stream().allMatch(Balancer::isRunning)) {
      lifts.add(Command.CLEAR_TABLE);
    }
    if (mayUnban) {
      lifts.add(Command.UNBAN);
    }
    Collections.shuffle(lifts, random);
    return lifts.isEmpty() ? Command.BAN : lifts.get(0);
  }

  private void run(Command command, Client client, int source) throws IOException {
    String table = files.name(client.kind.table);
    client.last = command;
    client.history.add(command + (command == Command.CLEAR_TABLE ? "" : " on lb" + (source + 1)));
    client.unreached.clear();
    if (command == Command.CLEAR_TABLE) {
      testbed.runningBalancers().forEach(each -> each.clearEntry(table, client.address()));
      return;
    }
    for (int i = 0; i < Testbed.BALANCERS; i++) {
      client.unreached.add(i);
    }
    if (command == Command.UNBAN) {
      // Plain peers have no such command, so their operator clears every balancer.
      testbed.plain.stream()
          .filter(Balancer::isRunning)
          .forEach(each -> each.clearEntry(table, client.address()));
      testbed.members.unban(source, client.address());
      return;
    }
    String set =
        "set table %s key %s data.gpt0 %d"
            .formatted(table, client.address(), command == Command.BAN ? 1 : 0);
    testbed.plain.get(source).run(set);
    testbed.ssyncd.get(source).run(set);
  }

  /** Overflows a table with new keys on one balancer of each setup. */
  void flood(int source) throws IOException {
    String table = files.name("gate-flooded@");
    for (int sent = 0; sent < KEYS_PER_FLOOD; sent += KEYS_PER_COMMAND) {
      List<String> commands = new ArrayList<>();
      while (commands.size() < KEYS_PER_COMMAND) {
        commands.add("set table %s key %d data.gpt0 1".formatted(table, ++floodedKeys));
      }
      testbed.plain.get(source).run(String.join(";", commands));
      testbed.ssyncd.get(source).run(String.join(";", commands));
    }
  }

  /**
   * Drops the clients whose {@code clear table} the cluster has not committed yet. The restart of
   * an HAProxy may hide that command, as the guide says.
   */
  void beforeRestart() {
    int member = testbed.members.running().get(0);
    clients.removeIf(
        client ->
            client.last == Command.CLEAR_TABLE
                && testbed.members.hasCommittedTag(
                    member, files.name(client.kind.table), client.address()));
  }

  /** Sends each client to each running HAProxy, and drops the clients that a setup got wrong. */
  void compare() {
    List<Integer> connected = testbed.members.running();
    // A tracked request that overtook the change would race with it in both setups.
    Polling.allowSharing(() -> haveChangesArrived(connected));
    Set<Client> diverged = new HashSet<>();
    for (int balancer = 0; balancer < Testbed.BALANCERS; balancer++) {
      for (Client client : testbed.ssyncd.get(balancer).isRunning() ? clients : List.<Client>of()) {
        // A standby has no clients, so its requests must change no entry.
        String path = serves.test(balancer) ? client.kind.path : "/";
        Response plain = send(testbed.plain, balancer, client, path);
        Response ssyncd = send(testbed.ssyncd, balancer, client, path);
        if (connected.contains(balancer)) {
          client.unreached.remove(balancer);
        }
        // A balancer without its daemon receives the request too, and may refresh an outdated ban.
        if (!client.unreached.contains(balancer)) {
          Comparison result = new Comparison(client.number, client.expected(), plain, ssyncd);
          comparisons.add(result);
          if (!result.bothMeetExpectation()) {
            diverged.add(client);
          }
        }
      }
    }
    clients.removeAll(diverged);
  }

  private boolean haveChangesArrived(List<Integer> connected) {
    for (Client client : clients) {
      for (int balancer : client.unreached) {
        if (testbed.plain.get(balancer).isRunning()
            && !client.expected().isMetBy(send(testbed.plain, balancer, client, "/"))) {
          return false;
        }
        if (connected.contains(balancer)
            && !client.expected().isMetBy(send(testbed.ssyncd, balancer, client, "/"))) {
          return false;
        }
      }
    }
    return true;
  }

  private Response send(List<Balancer> setup, int balancer, Client client, String path) {
    Request request = new Request(GATE, client.number, GATE.routes().get(0), path, "");
    return testbed
        .sender
        .send(setup.get(balancer).address(), PORT, request)
        .withDetail(
            "on lb%d, %s client after %s".formatted(balancer + 1, client.kind, client.history));
  }
}
