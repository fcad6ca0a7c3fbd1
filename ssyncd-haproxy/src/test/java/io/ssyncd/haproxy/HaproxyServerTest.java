package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.node.Readiness;
import io.ssyncd.session.Mutation;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks with real HAProxy processes that every entry keeps its own server. */
@Tag("haproxy")
class HaproxyServerTest extends HaproxyFixture {
  /** Without {@code expire}, no timestamp shows that a transferred entry is outdated. */
  private static final String MANY_SERVERS =
      shop("type string len 254 size 10k store gpt0", names("web", 200))
          .replace("roundrobin", "random");

  /** Returns a backend whose servers all respond with the name under which they were chosen. */
  private static String backend(String name, String stick, List<String> servers) {
    StringBuilder text = new StringBuilder("backend " + name + "\nbalance roundrobin\n");
    text.append(stick).append("\nhttp-response set-header backend %s\n");
    servers.forEach(server -> text.append("server " + server + " $DIR/origin.sock\n"));
    return text.toString();
  }

  private static String shop(String table, List<String> servers) {
    return "frontend origin\nbind $DIR/origin.sock\nhttp-request return status 200\n"
        + backend(
            "shop", "stick-table " + table + " peers ssyncd\nstick on req.cook(SID)", servers);
  }

  private static List<String> names(String prefix, int count) {
    return IntStream.rangeClosed(1, count).mapToObj(i -> prefix + i).toList();
  }

  private static void edit(HaproxyProcess haproxy, String from, String to) throws IOException {
    Files.writeString(
        haproxy.configFile(), Files.readString(haproxy.configFile()).replace(from, to));
  }

  /** Each row fills HAProxy's output buffer when a server first appears, or reappears. */
  @ParameterizedTest
  @CsvSource({
    "200, 100, random",
    "120, 127, roundrobin",
    "128, 250, roundrobin",
    "500, 250, roundrobin"
  })
  @Tag("short")
  void replicatesTheRightServersAlthoughHaproxyOmitsNames(int count, int length, String balance)
      throws Exception {
    String config =
        shop("type string len 254 size 10k expire 30m", names("web", count))
            .replace("roundrobin", balance);
    List<String> cookies =
        IntStream.range(0, 1500).mapToObj(i -> ("%0" + length + "d").formatted(i)).toList();
    HaproxyProcess haproxy = configure(config).start();
    List<String> servers = haproxy.visit(cookies);
    Balancer leader = new Balancer(haproxy).lead();
    awaitRecords(cookies.size());
    await(() -> leader.link().tables() != null);
    cluster.clearAcceptedMutations();
    leader.readAll();
    leader.commitAll();
    Balancer standby = start(config);

    assertThat(cluster.acceptedMutations()).isEmpty();
    assertThat(cookies.stream().map(this::replicatedData))
        .isEqualTo(servers.stream().map(server -> "server=" + server).toList());
    assertThat(standby.sync().complete()).isTrue();
    assertThat(standby.link().connectionCount()).isEqualTo(1);
    assertThat(standby.haproxy.visit(cookies)).isEqualTo(servers);
    assertThat(leader.link().status().malformed()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " srvkey addr"})
  void entryWithOnlyAServerIdReachesThatServerOnABalancerWithOtherIds(String option)
      throws Exception {
    useAdminSocket = true;
    String table = HaproxyProcess.DEFAULT_TABLE + option;
    Balancer leader = start(shop(table, names("web", 3))).lead();
    for (int id = 2; id <= 3; id++) {
      String expected = "server=web" + id;
      leader.haproxy.command("set table shop key pinned data.server_id " + id);
      leader.commitAll();
      assertThat(replicatedData("pinned")).isEqualTo(expected);
    }
    Balancer standby = start(shop(table, List.of("web1", "web3", "web2")));
    standby.sync();

    assertThat(standby.haproxy.visit(List.of("pinned"))).containsExactly("web3");
    assertThat(leader.haproxy.visit(List.of("pinned"))).containsExactly("web3");
  }

  @Test
  void serverIdInASeparateTableSelectsAServerOfTheBackendThatUsesIt() throws Exception {
    useAdminSocket = true;
    String config =
        "backend shop\nstick-table "
            + HaproxyProcess.DEFAULT_TABLE
            + " peers ssyncd\n"
            + backend("unrelated", "", names("other", 3))
            + backend("users", "stick on req.cook(SID) table shop", names("web", 3));
    Balancer leader = start(config).lead();
    leader.haproxy.command("set table shop key pinned data.server_id 2");

    await(
        () -> {
          // The readiness check reads the stick rules.
          assertThat(leader.endpoint.readiness(cluster.table())).isPresent();
          leader.commitAll();
          return replicatedData("pinned").equals("server=web2");
        });
  }

  @ParameterizedTest
  @CsvSource({"shop, tls, web, tls", "tls, shop, tls, web"})
  void backendsThatShareATableFallBackToTheServersId(
      String first, String second, String firstPrefix, String secondPrefix) throws Exception {
    useAdminSocket = true;
    String config =
        shop(HaproxyProcess.DEFAULT_TABLE, names("web", 3))
            + "server sorry $DIR/origin.sock backup\n"
            + backend("tls", "stick on req.cook(SID) table shop", names("tls", 3))
            + "server sorry $DIR/origin.sock backup\n"
            + backend("unrelated", "", List.of("other", "tls1"));
    HaproxyProcess serving = configure(config);
    edit(serving, "default_backend shop", "default_backend " + first);
    List<String> servers = populate(new Balancer(serving.start()).lead());
    HaproxyProcess next = configure(config);
    edit(next, "default_backend shop", "default_backend " + second);
    new Balancer(next.start()).sync();

    assertThat(next.visit(CLIENTS.subList(1, 300)))
        .isEqualTo(
            servers.stream().skip(1).map(each -> each.replace(firstPrefix, secondPrefix)).toList());
  }

  @Test
  void sendsTheLocalIdOrZeroAndCorrectsItWhenTheServerAppears() throws Exception {
    useAdminSocket = true;
    populate(start(shop(HaproxyProcess.DEFAULT_TABLE, names("web", 3))).lead());
    String unrelated = backend("unrelated", "", names("web", 3));
    Balancer standby = start(shop(HaproxyProcess.DEFAULT_TABLE, names("web", 3)) + unrelated);
    standby.sync();
    standby.haproxy.close();
    await(() -> standby.link().tables() == null);
    standby
        .haproxy
        .configure(shop(HaproxyProcess.DEFAULT_TABLE, List.of("web2", "web1")) + unrelated)
        .start();
    standby.sync();

    assertThat(standby.haproxy.command("show table shop"))
        .contains("server_id=2 server_key=web1", "server_id=1 server_key=web2")
        .contains("server_id=0 server_key=web3");
    standby.haproxy.command("add server shop/web3 127.0.0.1:1 id 7");
    await(
        () -> {
          standby.endpoint.readiness(cluster.table());
          return standby.link().tables().needsFullWrite();
        });
    assertThat(standby.sync().applied()).isEqualTo(100);
    assertThat(standby.haproxy.command("show table shop")).doesNotContain("server_id=0");
  }

  @Test
  @Tag("short")
  void renamedServersKeepTheirClientsAfterARestart() throws Exception {
    useAdminSocket = true;
    String host = Host.createLoopbackHosts(1).get(0).address();
    configure(
            "backend shop\nfrontend web\nbind %s:8081-8082\n".formatted(host)
                + "http-request return content-type text/plain string . hdr backend %[dst_port]")
        .start();
    String table = HaproxyProcess.stickyBackend(HaproxyProcess.DEFAULT_TABLE);
    Balancer leader =
        start(table + "server a %1$s:8081\nserver b %1$s:8082".formatted(host)).lead();
    List<String> servers = populate(leader);
    leader.haproxy.close();
    await(() -> leader.link().tables() == null);
    leader
        .haproxy
        .configure(table + "server y %1$s:8082\nserver x %1$s:8081".formatted(host))
        .start();
    leader.sync();

    assertThat(leader.haproxy.visit(CLIENTS)).contains("8081", "8082").isEqualTo(servers);
  }

  /** HAProxy's own transfer loses names too, and would give some clients another's server. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void repairsTheServersThatAReloadMixesUp(boolean admin) throws Exception {
    useAdminSocket = admin;
    List<String> cookies = IntStream.range(0, 2500).mapToObj("%0250d"::formatted).toList();
    Balancer leader =
        start(
                shop("type string len 254 size 10k expire 30m", names("web", 200))
                    .replace("roundrobin", "random"))
            .lead();
    List<String> servers = leader.haproxy.visit(cookies);
    awaitRecords(cookies.size());
    await(() -> leader.link().tables() != null);
    leader.sync();
    if (!admin) {
      awaitEndOfInitialResync(leader.haproxy);
    }
    leader.reloadAndAwaitTransfer();
    // If the transfer was late, these reads find its end and its entries.
    leader.readAll();
    leader.readAll();

    assertThat(leader.sync().reasons()).isEmpty();
    assertThat(leader.haproxy.visit(cookies)).isEqualTo(servers);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void repairsATransferThatArrivesAfterTheFirstWrite(boolean admin) throws Exception {
    useAdminSocket = admin;
    String table = "type string len 254 size 10k expire 30m";
    List<String> names = new ArrayList<>(names("web", 200));
    List<String> cookies = IntStream.range(0, 2500).mapToObj("%0250d"::formatted).toList();
    HaproxyProcess haproxy = configure(shop(table, names).replace("roundrobin", "random")).start();
    try (DelayedTransfer transfer = new DelayedTransfer(haproxy)) {
      Balancer leader = new Balancer(haproxy, transfer.directSocket).lead();
      List<String> servers = haproxy.visit(cookies);
      awaitRecords(cookies.size());
      leader.sync();
      if (!admin) {
        awaitEndOfInitialResync(haproxy);
      }
      List<String> replicated = cookies.stream().map(this::replicatedData).toList();
      Collections.reverse(names);
      haproxy.configure(shop(table, names));
      leader.reload();
      assertThat(haproxy.entryCount("shop")).isZero();
      assertThat(leader.sync().reasons()).isEmpty();
      assertThat(haproxy.entryCount("shop")).isEqualTo(cookies.size());

      transfer.deliver();
      // One read shows that the transfer has ended, and the next one shows all its entries.
      leader.readAll();
      leader.readAll();
      assertThat(cookies.stream().map(this::replicatedData)).isEqualTo(replicated);
      assertThat(leader.link().tables().needsFullWrite()).isTrue();
      // A record gets such a late time if ssyncd is slow to read the client's update.
      for (String cookie : cookies) {
        cluster.applyAsIfCommittedByAnotherMember(
            new Mutation.Put(cluster.table().get(key(cookie)).later(600)));
      }
      assertThat(leader.sync().reasons()).isEmpty();

      if (admin) {
        assertThat(haproxy.command("show table shop").lines().filter(line -> line.contains("key=")))
            .hasSameSizeAs(cookies)
            .allSatisfy(
                line -> {
                  int id = names.indexOf(line.substring(line.lastIndexOf('=') + 1)) + 1;
                  assertThat(line).contains(" server_id=" + id + " ");
                });
      }
      assertThat(haproxy.visit(cookies)).isEqualTo(servers);
    }
  }

  /** From 5,000 entries, the periodic check normally lists only the keys. */
  @ParameterizedTest
  @CsvSource({"true, 5500, false", "false, 2500, false", "true, 2500, true"})
  void repairsTheTransferOfAProcessThatResumesAfterHaproxyStoppedWaiting(
      boolean admin, int clients, boolean reloadAgain) throws Exception {
    useAdminSocket = admin;
    List<String> cookies = longCookies(clients);
    Balancer leader = start(MANY_SERVERS).lead();
    HaproxyProcess haproxy = leader.haproxy;
    List<String> servers = populateAndSync(leader, cookies);
    long suspended = reloadWithSuspendedWorker(leader);
    awaitEndOfInitialResync(haproxy);
    leader.sync();
    if (reloadAgain) {
      leader.reloadAndAwaitTransfer();
      leader.sync();
    }
    banSome(haproxy, cookies);
    List<String> replicated = cookies.stream().map(this::replicatedData).toList();

    resumeAndAwaitExit(suspended);
    long reads = leader.link().member.fullReadCount();
    await(() -> leader.link().member.fullReadCount() > reads);

    assertRepaired(leader, cookies, replicated, servers);
  }

  /**
   * The new process waits 5 s for its predecessor, and then 5 s for a remote peer. The two lowest
   * flags of the peers section show the ends of these waits.
   */
  @ParameterizedTest
  @ValueSource(strings = {"[13]", "3"})
  void repairsALateTransferAlthoughSsyncdConnectedAfterHaproxyStoppedWaiting(String lowFlags)
      throws Exception {
    useAdminSocket = true;
    List<String> cookies = longCookies(2500);
    HaproxyProcess haproxy = configure(MANY_SERVERS).start();
    Path route = Files.createSymbolicLink(directory.resolve("route.sock"), haproxy.peerSocket());
    Balancer leader = new Balancer(haproxy, route).lead();
    List<String> servers = populateAndSync(leader, cookies);
    long suspended;
    try (ServerSocketChannel silent = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      Path silentPath = directory.resolve("silent.sock");
      silent.bind(UnixDomainSocketAddress.of(silentPath));
      redirect(route, silentPath);
      suspended = haproxy.reloadWithSuspendedWorker();
      await(() -> leader.link().tables() == null);
      Pattern waitEnded = Pattern.compile(" flags=0x\\p{XDigit}*" + lowFlags + " resync_timeout=");
      await(() -> waitEnded.matcher(haproxy.command("show peers")).find());
      redirect(route, haproxy.peerSocket());
      leader.sync();
    }
    banSome(haproxy, cookies);
    List<String> replicated = cookies.stream().map(this::replicatedData).toList();

    resumeAndAwaitExit(suspended);

    assertRepaired(leader, cookies, replicated, servers);
  }

  private static void redirect(Path link, Path target) throws IOException {
    Path next = Files.createSymbolicLink(link.resolveSibling("next.sock"), target);
    Files.move(next, link, StandardCopyOption.ATOMIC_MOVE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void repairsATransferAlthoughAnotherReloadPrecedesTheRepair(boolean late) throws Exception {
    useAdminSocket = true;
    List<String> cookies = longCookies(2500);
    HaproxyProcess haproxy = configure(MANY_SERVERS).start();
    try (DelayedTransfer transfer = new DelayedTransfer(haproxy)) {
      Balancer leader = new Balancer(haproxy, transfer.directSocket).lead();
      List<String> servers = populateAndSync(leader, cookies);
      leader.reload();
      if (late) {
        leader.sync();
        banSome(haproxy, cookies);
      }
      List<String> replicated = cookies.stream().map(this::replicatedData).toList();
      transfer.deliver();
      leader.readAll();
      leader.reload();
      transfer.deliver();

      assertRepaired(leader, cookies, replicated, servers);
    }
  }

  /** HAProxy's clock stands still while it is suspended, so its entries look newer afterwards. */
  @Test
  void lateTransferDoesNotRestoreAPurgedEntry() throws Exception {
    useAdminSocket = true;
    String purged = CLIENTS.get(0);
    Balancer leader = start(STICKY).lead();
    populateAndSync(leader, CLIENTS);
    long suspended = reloadWithSuspendedWorker(leader);
    cluster.offer(new Mutation.Delete(key(purged)));
    leader.endpoint.forget(List.of(key(purged)));
    awaitEndOfInitialResync(leader.haproxy);

    resumeAndAwaitExit(suspended);
    leader.readAll();
    leader.commitAll();
    leader.sync();

    assertThat(replicatedData(purged)).isEmpty();
    assertThat(leader.haproxy.command("show table shop key " + purged))
        .doesNotContainPattern("server_key=[abc]");
  }

  /** Returns the old worker's PID once the new worker is written. */
  private static long reloadWithSuspendedWorker(Balancer balancer) throws Exception {
    LocalTables old = balancer.link().tables();
    long pid = balancer.haproxy.reloadWithSuspendedWorker();
    await(() -> Stream.ofNullable(balancer.link().tables()).anyMatch(now -> now != old));
    balancer.sync();
    return pid;
  }

  private static void resumeAndAwaitExit(long pid) {
    HaproxyProcess.signal("CONT", pid);
    await(() -> ProcessHandle.of(pid).isEmpty());
  }

  private static List<String> longCookies(int count) {
    return IntStream.range(0, count).mapToObj("%0250d"::formatted).toList();
  }

  private List<String> populateAndSync(Balancer leader, List<String> cookies) throws Exception {
    List<String> servers = leader.haproxy.visit(cookies);
    awaitRecords(cookies.size());
    leader.sync();
    if (!useAdminSocket) {
      awaitEndOfInitialResync(leader.haproxy);
    }
    return servers;
  }

  private void banSome(HaproxyProcess haproxy, List<String> cookies) throws IOException {
    for (int i = 0; i < cookies.size(); i += 20) {
      haproxy.command("set table shop key " + cookies.get(i) + " data.gpt0 1");
    }
    await(
        () ->
            cookies.stream().filter(each -> replicatedData(each).contains("gpt0=1")).count()
                == cookies.size() / 20);
  }

  private void assertRepaired(
      Balancer leader, List<String> cookies, List<String> replicated, List<String> servers)
      throws Exception {
    // One read reveals the transfer or its end, and the next one checks all its entries.
    leader.readAll();
    leader.readAll();
    assertThat(cookies.stream().map(this::replicatedData)).isEqualTo(replicated);
    assertThat(leader.sync().reasons()).isEmpty();
    assertThat(
            leader
                .haproxy
                .command("show table shop")
                .lines()
                .filter(line -> line.contains("gpt0=1")))
        .hasSameSizeAs(replicated.stream().filter(data -> data.contains("gpt0=1")).toList());
    assertThat(leader.haproxy.visit(cookies)).isEqualTo(servers);
  }

  @Test
  @Tag("short")
  void endsTheHoldOfEachProcessOnlyAfterItsFirstWrite() throws Exception {
    useAdminSocket = true;
    String query = "get var proc.ssyncd_filled";
    Balancer standby = start(STICKY);
    for (int process = 0; process < 2; process++) {
      await(
          () -> standby.endpoint.readiness(cluster.table()).orElseThrow().equals(Readiness.READY));
      assertThat(standby.haproxy.command(query)).contains("not found");
      assertThat(standby.haproxy.command("get var proc.ssyncd_connected")).contains("value=<1>");
      standby.sync();
      assertThat(standby.haproxy.command(query)).contains("value=<1>");
      standby.reload();
    }
  }

  @ParameterizedTest
  @CsvSource({"level admin, level operator, level admin", "stats.sock, moved.sock, stats.sock"})
  void keepsReplicatingAndWarnsIfTheAdminSocketIsUnusable(String from, String to, String message)
      throws Exception {
    useAdminSocket = true;
    List<String> servers = populate(start(STICKY).lead());
    HaproxyProcess haproxy = configure(STICKY).start();
    if (from.endsWith(".sock")) {
      Files.move(haproxy.adminSocket(), haproxy.adminSocket().resolveSibling(to));
    } else {
      edit(haproxy, from, to);
      haproxy.reload();
      haproxy.awaitExitOfReplacedWorker();
    }
    Balancer standby = new Balancer(haproxy);
    standby.sync();

    standby.awaitWarning("haproxy-admin-socket", message, Readiness.State.READY);
    assertThat(haproxy.visit(CLIENTS)).isEqualTo(servers);
  }

  @Test
  void doesNotUseTheAdminSocketOfAnotherProcess() throws Exception {
    useAdminSocket = true;
    HaproxyProcess other = configure(STICKY).start();
    HaproxyProcess haproxy = configure(STICKY).start();
    Files.delete(haproxy.adminSocket());
    Files.createSymbolicLink(haproxy.adminSocket(), other.adminSocket());
    Balancer standby = new Balancer(haproxy);
    standby.sync();

    standby.awaitWarning("haproxy-admin-socket", "another HAProxy", Readiness.State.READY);
    assertThat(other.command("get var proc.ssyncd_filled")).contains("not found");
  }

  @Test
  void namesATableThatLacksThePeersOption() throws Exception {
    useAdminSocket = true;
    Balancer standby = start(STICKY + "backend cart\nstick-table type ip size 9");

    standby.awaitWarning("haproxy-table-local", "cart", Readiness.State.READY);
  }

  @Test
  void saysWhatItCannotCheckAndWhichTablesItExcludes() throws Exception {
    Balancer standby = start("table rates type ip size 1\n" + STICKY);

    standby.awaitWarning("haproxy-admin-socket", "mode 660 level admin", Readiness.State.READY);
    standby.awaitWarning("haproxy-table-excluded", "/rates", Readiness.State.READY);
  }

  @Test
  void doesNotTakeAnEditedFileForTheLoadedRules() throws Exception {
    useAdminSocket = true;
    HaproxyProcess haproxy = configure(STICKY).start();
    // File times are as coarse as the kernel's tick.
    await(() -> !haproxy.command("show info").contains("\nUptime_sec: 0\n"));
    edit(haproxy, "req.cook(SID)", "src");

    new Balancer(haproxy)
        .awaitWarning(
            "haproxy-rules-unchecked",
            "has changed since HAProxy loaded it",
            Readiness.State.READY);
  }
}
