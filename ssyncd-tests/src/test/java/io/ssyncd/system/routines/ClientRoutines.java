package io.ssyncd.system.routines;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The routines that change which clients are admitted. */
final class ClientRoutines {
  private static final String DENY_LISTED = "http-request deny if { src -f $LIST }";
  private static final String DENY_MAPPED = "http-request deny if { src,map_ip($LIST) -m str ban }";

  /** The guide's four seconds for which a file must agree with an override, and room for load. */
  private static final Duration FILE_AGREES = Duration.ofSeconds(6);

  private final Script script;

  ClientRoutines(Script script) {
    this.script = script;
  }

  /** The actionban and actionunban of a fail2ban on each balancer. One client offends again. */
  void fail2banAcl() {
    String first = script.newClient();
    String second = script.newClient();
    script.list.add(script.newClient());
    script.rules.add(DENY_LISTED);
    script.start();
    script.sendToEach("add acl $LIST " + first, "add acl $LIST " + second);
    script.compare();
    script.sendToEach("del acl $LIST " + first);
    script.compare();
    script.sendToEach("add acl $LIST " + first, "del acl $LIST " + second);
    script.compare();
    script.sendToEach("clear acl $LIST");
    script.compare();
  }

  /**
   * Only one host's fail2ban sees the client. A generated file has a rule for each of 400 sites.
   */
  void banThroughOneBalancer() {
    String client = script.newClient();
    script.list.add(script.newClient());
    script.rules.addAll(Collections.nCopies(400, DENY_LISTED));
    script.start();
    int lb = script.anyBalancer();
    for (String verb : List.of("add", "del", "add")) {
      script.send(lb, verb + " acl $LIST " + client);
      script.compare();
    }
    script.reloadEach();
    script.compare();
  }

  /**
   * CrowdSec's cs-haproxy-bouncer keeps its decisions in a map with an empty file, and enters them
   * again in each new process. The admin socket stands in for its Lua calls. One decision expires
   * during the reload.
   */
  void crowdSecMap() {
    String expiring = script.newClient();
    String escalating = script.newClient();
    String omitted = script.newClient();
    script.rules.add(DENY_MAPPED);
    script.rules.add("http-request deny deny_status 401 if { src,map_ip($LIST) -m str captcha }");
    script.start();
    script.sendToEach(
        "add map $LIST " + expiring + " ban",
        "add map $LIST " + escalating + " captcha",
        "add map $LIST " + omitted + " ban");
    script.compare();
    script.sendToEach("del map $LIST " + expiring, "set map $LIST " + escalating + " ban");
    script.compare();
    for (int lb : script.balancers) {
      script.reload(lb);
      script.sendInTurn(lb, "add map $LIST " + escalating + " ban");
    }
    script.compare();
    script.sendToEach("del map $LIST " + escalating);
    script.compare();
  }

  /** "prepare map" in HAProxy's management guide. A client of both versions must never get in. */
  void commitMap() {
    String steady = script.newClient() + " ban";
    String dropped = script.newClient() + " ban";
    String added = script.newClient() + " ban";
    script.list.addAll(List.of(dropped, steady));
    script.rules.add(DENY_MAPPED);
    script.start();
    int lb = script.anyBalancer();
    for (String entry : List.of(added, dropped)) {
      List<String> commands = new ArrayList<>(List.of("prepare map $LIST"));
      for (String line : script.pick(List.of(entry, steady), List.of(steady, entry))) {
        commands.add("add map @$VERSION $LIST " + line);
      }
      commands.add("commit map @$VERSION $LIST");
      script.sendTogether(lb, commands);
      script.compare();
    }
    script.reloadEach();
    script.compare();
  }

  /** The Data Plane API's force_sync changes the process, then the file. An upload undoes both. */
  void dataPlaneMap() {
    String added = script.newClient();
    String changed = script.newClient();
    String deleted = script.newClient();
    List<String> original = List.of(changed + " ban", deleted + " ban");
    script.list.addAll(original);
    script.rules.add(DENY_MAPPED);
    script.start();
    script.list.add(added + " ban");
    sendAndWrite("add map $LIST " + added + " ban");
    script.list.set(0, changed + " allow");
    sendAndWrite("set map $LIST " + changed + " allow");
    script.list.remove(deleted + " ban");
    sendAndWrite("del map $LIST " + deleted);
    letDaemonsSeeTheFile();
    script.list.clear();
    script.list.addAll(original);
    script.deploy();
    script.compare();
  }

  /** "add acl" does not change the file, so operators do both. A template later drops the line. */
  void revokeFromAllowList() {
    script.list.add(script.newClient());
    String guest = script.newClient();
    script.rules.add("http-request deny unless { src -f $LIST }");
    script.start();
    script.list.add(guest);
    sendAndWrite("add acl $LIST " + guest);
    letDaemonsSeeTheFile();
    script.list.remove(guest);
    script.balancers.forEach(script::writeList);
    script.compare();
    script.reloadEach();
    script.compare();
  }

  /** Stands for the days until the next deployment, which outlast a daemon's downtime. */
  private void letDaemonsSeeTheFile() {
    script.await(
        "time passes",
        round -> {
          round.awaitWholeCluster();
          round.watchClients(script.way == Way.CLUSTER_SOCKET ? FILE_AGREES : Duration.ZERO);
        });
  }

  private void sendAndWrite(String command) {
    for (int lb : script.balancers) {
      script.sendInTurn(lb, command);
      script.writeList(lb);
    }
    script.compare();
  }

  /**
   * "set table" and "clear table" in HAProxy's management guide, as a ban and an unban.
   *
   * @param flag the data type, which is also the table's name
   */
  void banInTable(String flag) {
    String pardoned = script.newClient();
    String other = script.newClient();
    script.rules.add("http-request deny if { src,table_%1$s(%1$s) gt 0 }".formatted(flag));
    script.start();
    for (String client : List.of(pardoned, other)) {
      script.sendToEach("set table %1$s key %2$s data.%1$s 1".formatted(flag, client));
    }
    script.compare();
    script.await(
        "", round -> Stream.of(pardoned, other).forEach(each -> round.awaitStoredBan(flag, each)));
    String unban =
        script.pick(
            "clear table " + flag + " key " + pardoned,
            "clear table " + flag + " data." + flag + " gt 0",
            "clear table " + flag,
            "set table %1$s key %2$s data.%1$s 0".formatted(flag, pardoned));
    script.sendToEach(unban);
    List<String> admitted = unban.contains(" key ") ? List.of(pardoned) : List.of(pardoned, other);
    script.await("the unban must hold", round -> round.awaitUnban(flag, admitted, unban));
    script.compare();
    script.await("watch the clients", round -> round.watchClients(Round.PERIODIC_READS));
  }

  /** A daily limit on http_req_cnt, which a cron job on each balancer resets with "clear table". */
  void resetQuota(String table, int otherClients) {
    String everywhere = script.newClient();
    String onOne = script.newClient();
    // Only /use counts, so that comparing the sites uses up no quota.
    Collections.addAll(
        script.rules,
        "http-request track-sc0 src table " + table + " if { path /use }",
        "http-request set-var(txn.others) src,table_http_req_cnt(" + table + ".others)",
        "http-request set-var(txn.others,ifnotset) int(0)",
        "http-request set-var(txn.own) src,table_http_req_cnt(" + table + ")",
        "http-request deny deny_status 429 if { var(txn.own,0),add(txn.others) ge "
            + Balancer.QUOTA
            + " }");
    script.start();
    for (int lb : script.balancers) {
      script.change(
          lb,
          "count " + otherClients + " other clients",
          round -> fill(round, lb, table, otherClients));
      use(lb, everywhere, Balancer.QUOTA);
    }
    int lb = script.anyBalancer();
    use(lb, onOne, Balancer.QUOTA);
    script.await("compare all with plain " + Sites.name(lb), round -> round.compareSummedWith(lb));
    script.sendToEach("clear table " + table);
    use(script.anyBalancer(), everywhere, 1);
    script.await("", round -> round.awaitWholeCluster());
    script.compare();
    script.await("watch the clients", round -> round.watchClients(Round.PERIODIC_READS));
  }

  private void use(int lb, String client, int requests) {
    script.change(
        lb,
        "count " + requests + " for " + client,
        round -> {
          for (int i = 0; i < requests; i++) {
            round.onBoth(lb, each -> each.request("/use?client=" + client));
          }
        });
  }

  private static void fill(Round round, int lb, String table, int entries) throws IOException {
    for (int batch = 0; batch < entries / 100; batch++) {
      String prefix = "set table " + table + " key 172.16." + batch + ".";
      round.sendToOwnSockets(
          lb,
          IntStream.range(0, 100)
              .mapToObj(i -> prefix + i + " data.http_req_cnt 1")
              .collect(Collectors.joining(";")));
    }
  }
}
