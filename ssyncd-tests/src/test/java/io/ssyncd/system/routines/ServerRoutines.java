package io.ssyncd.system.routines;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/** The routines that change which machines serve. */
final class ServerRoutines {
  static final String LOAD_STATE = "load-server-state-from-file global";

  private final Script script;

  /** The servers' first addresses, by name. */
  private final Map<String, String> addresses = new LinkedHashMap<>();

  ServerRoutines(Script script) {
    this.script = script;
  }

  /** Starts with two or three servers, and returns two of them in random order. */
  private List<String> startFarm() {
    List<String> names =
        new ArrayList<>(List.of("web1", "web2", "web3").subList(0, script.pick(2, 3)));
    for (String name : names) {
      String address = script.newMachine() + ":80";
      addresses.put(name, address);
      script.putServer(name, address);
    }
    script.start();
    Collections.shuffle(names, script.random);
    return names.subList(0, 2);
  }

  private static String state(String server, String state) {
    return "set server $APP/" + server + " state " + state;
  }

  /** Ansible's module community.general.haproxy with "drain", delegated to each balancer. */
  void rollingDeployment() {
    for (String server : startFarm()) {
      script.sendToEach(state(server, "drain"));
      script.sendToEach("disable server $APP/" + server);
      script.compare();
      script.sendToEach("enable server $APP/" + server, state(server, "ready"));
      script.compare();
    }
  }

  /** The common shell loop around socat, written for a site with a single balancer. */
  void deploymentThroughOneBalancer() {
    for (String server : startFarm()) {
      int lb = script.anyBalancer();
      script.send(lb, "disable server $APP/" + server);
      script.compare();
      script.send(lb, "enable server $APP/" + server);
      script.compare();
    }
  }

  /** The "weight" of Ansible's module. The file then catches up, and is rolled back. */
  void canaryByWeight() {
    String canary = script.newMachine() + ":80 weight ";
    script.putServer("canary", canary + 0);
    String old = startFarm().get(0);
    script.sendToEach("set weight $APP/canary 1");
    script.compare();
    script.sendToEach("set weight $APP/" + old + " 0");
    script.compare();
    script.sendToEach("set weight $APP/" + old + " 100%");
    for (int weight : List.of(1, 0)) {
      script.putServer("canary", canary + weight);
      script.deploy();
      script.compare();
      if (script.way == Way.CLUSTER_SOCKET && weight == 1) {
        // Only a daemon can note that files have ended an override. See "Without a daemon".
        script.await("all daemons see the new files", Round::awaitWholeCluster);
      }
    }
  }

  /** Ansible's module again, while an unrelated job such as a certificate renewal reloads. */
  void maintenanceAcrossReload() {
    String server = startFarm().get(0);
    script.sendToEach(state(server, script.pick("maint", "drain")));
    script.compare();
    script.reloadEach();
    script.compare();
    script.sendToEach(state(server, "ready"));
    script.compare();
  }

  /** "add server" and "del server" in HAProxy's Runtime API reference. */
  void replaceServerByServer(boolean newAddress) {
    boolean newName = newAddress && script.random.nextInt(3) == 0;
    boolean commandByCommand = script.random.nextInt(3) == 0;
    for (String server : startFarm()) {
      String[] commands = replacement(server, newName, newAddress);
      if (commandByCommand) {
        Stream.of(commands).forEach(script::sendToEach);
      } else {
        script.sendToEach(commands);
      }
      script.compare();
    }
  }

  /** The same commands, from a script whose outer loop is over the balancers. */
  void replaceBalancerByBalancer() {
    boolean newName = script.random.nextInt(3) == 0;
    boolean newAddress = script.random.nextBoolean();
    startFarm();
    List<String[]> replacements =
        addresses.keySet().stream().map(name -> replacement(name, newName, newAddress)).toList();
    for (int lb : script.balancers) {
      replacements.forEach(commands -> script.sendInTurn(lb, commands));
    }
    script.compare();
  }

  private String[] replacement(String server, boolean newName, boolean newAddress) {
    String successor = "$APP/" + server + (newName ? "b" : "");
    return new String[] {
      state(server, "maint"),
      "del server $APP/" + server,
      "add server "
          + successor
          + " "
          + (newAddress ? script.newMachine() + ":80" : addresses.get(server)),
      "enable server " + successor
    };
  }

  /** An autoscaler uses the same reference's commands, and later reuses the server's name. */
  void scaleOutAndIn() {
    startFarm();
    String first = script.newMachine();
    script.sendToEach("add server $APP/extra " + first + ":80", "enable server $APP/extra");
    script.compare();
    script.sendToEach(state("extra", "drain"));
    script.compare();
    script.sendToEach(state("extra", "maint"), "del server $APP/extra");
    script.compare();
    String second = script.pick(first, script.newMachine());
    script.sendToEach("add server $APP/extra " + second + ":80", "enable server $APP/extra");
    script.compare();
  }

  /** HAProxy's blog post "Dynamic Scaling for Microservices with the Runtime API". */
  void reuseSlots() {
    script.servers.put("slot", "server-template slot 2 " + Sites.machine(0) + ":80 disabled");
    String server = script.pick("slot1", startFarm().get(0));
    fillSlot("slot1");
    script.sendToEach(state(server, "maint"));
    if (script.random.nextBoolean()) {
      script.compare();
    }
    fillSlot(server);
  }

  private void fillSlot(String slot) {
    script.sendToEach(
        "set server $APP/" + slot + " addr " + script.newMachine() + " port 80",
        state(slot, "ready"));
    script.compare();
  }

  /** A template, as of Ansible or consul-template, gives a retired server's name to a new one. */
  void regenerateConfig() {
    for (String server : startFarm()) {
      script.sendToEach(
          script.pick(
              state(server, "maint"), state(server, "drain"), "set weight $APP/" + server + " 0"));
      script.compare();
      script.putServer(server, script.newMachine() + ":80");
      script.deploy();
      script.compare();
    }
  }

  /** The example of "load-server-state-from-file" in HAProxy's configuration manual. */
  void serverStateFile() {
    script.servers.put("", LOAD_STATE);
    String server = startFarm().get(0);
    String weight = "set weight $APP/" + server;
    for (String command :
        script.pick(
            List.of(state(server, "maint"), state(server, "ready")),
            List.of(state(server, "drain"), state(server, "ready")),
            List.of(weight + " 0", weight + " 1"))) {
      script.sendToEach(command);
      script.compare();
      for (int lb : script.balancers) {
        script.change(
            lb,
            "save the servers' state",
            round ->
                round.edit(
                    lb, each -> each.write("$STATE", each.send("show servers state $APP") + "\n")));
        script.reload(lb);
      }
      script.compare();
    }
  }

  /** "server-template" with "resolvers", from the configuration manual. */
  void dnsTemplate() {
    String patched = script.newMachine();
    String steady = script.newMachine();
    script.servers.put(
        "web",
        "server-template web 3 app.test:80 resolvers dns resolve-prefer ipv4 init-addr none");
    script.publishInDns(patched, steady, script.newMachine());
    script.start();
    findSlotOf(patched);
    script.sendToEach(state("$SLOT", script.pick("maint", "drain")));
    script.compare();
    script.publishInDns(script.newMachine(), steady, patched);
    script.compare();
    findSlotOf(patched);
    script.sendToEach(state("$SLOT", "ready"));
    script.compare();
    script.reloadEach();
    script.compare();
  }

  private void findSlotOf(String address) {
    script.await(
        "find the $SLOT of " + address,
        round -> {
          for (int lb : Sites.ALL) {
            round.onBoth(
                lb,
                each ->
                    each.define(
                        "$SLOT", Objects.requireNonNull(each.serversByAddress().get(address))));
          }
        });
  }

  /** The manual's "Server IP address resolution using DNS": a rebuilt machine keeps its name. */
  void dnsHostName() {
    script.putServer("named", "app.test:80 resolvers dns resolve-prefer ipv4 init-addr none");
    script.publishInDns(script.newMachine());
    startFarm();
    script.sendToEach(state("named", script.pick("maint", "drain")));
    script.compare();
    if (script.way == Way.CLUSTER_SOCKET) {
      // A balancer that has missed the command would use the new machine, which no plain one does.
      script.await("all balancers have the command", Round::awaitWholeCluster);
    }
    script.publishInDns(script.newMachine());
    script.compare();
    script.sendToEach(state("named", "ready"));
    script.compare();
  }

  /** Ansible's module without delegation, around the restart of each host's own cache. */
  void localCache() {
    String address = script.pick("$CACHE", "127.0.0.1:6081", "$NEAREST:80");
    script.putServer("cache", address);
    script.start(address.startsWith("$NEAREST") ? "nearest" : "app");
    for (int lb : script.balancers.subList(0, 2)) {
      script.send(lb, state("cache", "maint"));
      script.compare();
      if (script.random.nextBoolean()) {
        script.send(lb, state("cache", "ready"));
      } else {
        script.reload(lb);
      }
      script.compare();
    }
  }

  /** The Data Plane API writes a server's change to the file, and applies it without a reload. */
  void dataPlaneServers() {
    String server = startFarm().get(0);
    script.putServer(server, addresses.get(server) + " disabled");
    writeAndSend(state(server, "maint"));
    String added = script.newMachine() + ":80";
    script.putServer("extra", added);
    writeAndSend("add server $APP/extra " + added, "enable server $APP/extra");
    if (script.random.nextBoolean()) {
      String moved = script.newMachine();
      script.putServer(server, moved + ":80");
      writeAndSend(
          "set server $APP/" + server + " addr " + moved + " port 80", state(server, "ready"));
    } else {
      script.putServer(server, Objects.requireNonNull(addresses.get(server)));
      writeAndSend(state(server, "ready"));
    }
    script.reloadEach();
    script.compare();
  }

  private void writeAndSend(String... commands) {
    for (int lb : script.balancers) {
      script.writeConfig(lb);
      script.sendInTurn(lb, commands);
    }
    script.compare();
  }
}
