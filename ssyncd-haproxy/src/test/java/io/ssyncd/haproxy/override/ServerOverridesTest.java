package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.session.Kind;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.differential.NameServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("haproxy")
class ServerOverridesTest extends SocketFixture {
  static final String FARM =
      """
      backend shop
        balance roundrobin
        server web1 127.0.0.11:80
        server web2 127.0.0.12:80
      """;

  private static final String DNS_FARM =
      """
      resolvers dns
        nameserver only 127.0.0.1:%d
        timeout resolve 100ms
        hold valid 100ms
        hold obsolete 100ms
      backend shop
        server-template web 3 app.test:80 resolvers dns resolve-prefer ipv4 init-addr none
      """;

  private static String stateOf(Balancer balancer, String server) throws IOException {
    return servers(balancer.haproxy).get(server).split(" ", -1)[1];
  }

  /** Returns all that the commands of this test can change. */
  private static List<String> describe(HaproxyProcess haproxy) throws IOException {
    List<String> facts = new ArrayList<>();
    servers(haproxy).forEach((name, text) -> facts.add(name + " " + text));
    for (String line : haproxy.command("show servers state shop").lines().skip(2).toList()) {
      String[] columns = line.split(" ", -1);
      if (columns.length > 1) {
        facts.add(columns[3] + " check " + (Integer.parseInt(columns[13]) & 4));
      }
    }
    for (String line : haproxy.command("show stat shop 4 -1").lines().skip(1).toList()) {
      String[] columns = line.split(",", -1);
      if (columns.length > 1) {
        facts.add(columns[1] + " maxconn " + columns[6]);
      }
    }
    return facts.stream().sorted().toList();
  }

  private static void assertEqual(List<Balancer> all, HaproxyProcess plain, String seedAndHistory)
      throws IOException {
    for (Balancer each : all) {
      assertThat(describe(each.haproxy))
          .as("%s, seed %s", each.name, seedAndHistory)
          .isEqualTo(describe(plain));
    }
  }

  @Test
  void randomCommandsEqualThoseToAPlainHaproxyAndSurviveAnything() throws IOException {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    String farm = FARM + "  server web3 127.0.0.13:80 disabled check inter 1h weight 5\n";
    HaproxyProcess plain = startPlain(farm);
    // With HAProxy 2.6, a slow daemon would let the script keep a server from being deleted.
    loadsStartScript = !luaPinsServers(plain);
    List<Balancer> all = List.of(start(farm), start(farm));
    List<String> forms =
        List.of(
            "disable server %s",
            "disable server %s; del server %1$s",
            "enable server %s",
            "set server %s state drain",
            "set weight %s %d",
            "set weight %s 100%%",
            "set server %s addr 127.0.1.%d",
            "set server %s addr 127.0.0.11 port 8%d",
            "set maxconn server %s %d",
            "disable health %s",
            "enable health %s",
            "add server %s 127.0.2.%d:80 check inter 1h");
    List<String> history = new ArrayList<>();
    for (int step = 0; step < 120; step++) {
      Balancer balancer = all.get(random.nextInt(2));
      switch (random.nextInt(20)) {
        case 0 -> {
          history.add("reload " + balancer.name);
          balancer.reload();
        }
        case 1 -> {
          history.add("restart daemon and reload " + balancer.name);
          balancer.stopDaemon();
          balancer.haproxy.reload();
          balancer.startDaemon();
        }
        case 2 -> {
          history.add("restart daemon " + balancer.name);
          balancer.stopDaemon();
          balancer.startDaemon();
        }
        default -> {
          String command =
              forms
                  .get(random.nextInt(forms.size()))
                  .formatted("shop/web" + (1 + random.nextInt(4)), 1 + random.nextInt(3));
          history.add(balancer.name + ": " + command);
          assertThat(balancer.send(command))
              .as("seed %d: %s", seed, history)
              .isEqualTo(plain.command(command));
        }
      }
      if (history.get(step).contains(" addr ")) {
        // HAProxy 3 changes an address only after its response.
        eventually(() -> assertEqual(all, plain, seed + ": " + history));
      }
      assertEqual(all, plain, seed + ": " + history);
    }
    assertThat(describe(start(farm).haproxy))
        .as("a new host, seed %d", seed)
        .isEqualTo(describe(plain));
  }

  @Test
  void aReturnToTheFileReachesEveryBalancerAndLeavesNoRecord() throws IOException {
    Balancer one = start(FARM);
    Balancer two = start(FARM);
    two.haproxy.command("disable server shop/web1");
    one.run("enable server shop/web1");
    assertThat(stateOf(two, "web1")).isEqualTo("ready");
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER)).isZero());
  }

  @Test
  void numbersMeanTheOriginsServers() throws IOException {
    Balancer one = start(FARM);
    Balancer two =
        start(
            "backend other\n"
                + "backend shop\n"
                + " server web2 127.0.0.12:80\n"
                + " server web1 127.0.0.11:80\n");
    String backend =
        one.haproxy.command("show servers state shop").lines().toList().get(2).split(" ", 2)[0];
    one.run("disable server #" + backend + "/#1");
    assertThat(List.of(stateOf(two, "web1"), stateOf(two, "web2")))
        .containsExactly("maint", "ready");
  }

  @Test
  void overridesHoldWithoutADaemon() throws IOException {
    String farm =
        FARM + "  server web3 127.0.0.13:80 check inter 1h disabled\n  server web4 127.0.0.14:80\n";
    Balancer one = start(farm);
    one.send(
        "set server shop/web1 state drain; set weight shop/web2 9; set maxconn server shop/web2 4;"
            + " set server shop/web3 addr 127.0.0.99 port 81; enable server shop/web3; disable"
            + " health shop/web3");
    List<String> expected = describe(one.haproxy);
    one.stopDaemon();
    one.haproxy.close();
    one.haproxy.start();
    eventually(() -> assertThat(describe(one.haproxy)).isEqualTo(expected));

    // The returning daemon learns what the script has done, and undoes it.
    resetAll();
    one.startDaemon();
    assertThat(describe(one.haproxy)).isEqualTo(describe(startPlain(farm)));
  }

  @Test
  void withoutADaemonDeletedServersServeOnlyIfTheirSuccessorsAreMissing() throws IOException {
    Balancer one = start(FARM);
    one.send(
        "add server shop/web3 127.0.0.13:80; enable server shop/web3; disable server shop/web1; del"
            + " server shop/web1");
    one.stopDaemon();
    one.haproxy.reload();
    assertThat(stateOf(one, "web1")).isEqualTo(luaPinsServers(one.haproxy) ? "ready" : "maint");
    one.startDaemon();
    assertThat(servers(one.haproxy)).containsOnlyKeys("web2", "web3");
    one.run("disable server shop/web2");
    one.stopDaemon();
    one.haproxy.reload();
    assertThat(stateOf(one, "web1")).isEqualTo("ready");
  }

  private static boolean luaPinsServers(HaproxyProcess haproxy) throws IOException {
    return Pattern.compile("\nVersion: 2\\.[67]").matcher(haproxy.command("show info")).find();
  }

  @Test
  void statusSaysIfHaproxyLacksTheStartScript() throws IOException {
    loadsStartScript = false;
    Balancer one = start(FARM);
    one.run("disable server shop/web1");
    eventually(
        () ->
            assertThat(one.warnings()).contains("haproxy-overrides-volatile", "shop/web1 (maint)"));
    one.reload();
    assertThat(stateOf(one, "web1")).isEqualTo("maint");
  }

  @Test
  void aLocalCommandStaysLocalAndLastsUntilTheNextReload() throws IOException {
    Balancer one = start(FARM);
    Balancer two = start(FARM);
    one.run("disable server shop/web1");
    two.haproxy.reload();
    if (luaPinsServers(two.haproxy)) {
      two.awaitHold();
    }
    two.haproxy.command("enable server shop/web1; disable server shop/web2");
    two.awaitHold();
    eventually(
        () ->
            assertThat(two.warnings()).contains("ssyncdctl overrides reset shop/web1 --key state"));
    two.stopDaemon();
    two.startDaemon();
    one.run("set weight shop/web1 3");
    assertThat(List.of(stateOf(two, "web1"), stateOf(one, "web2"))).containsOnly("ready");
    assertThat(one.warnings()).doesNotContain("contradict");
    two.reload();
    assertThat(servers(two.haproxy)).isEqualTo(servers(one.haproxy));
    eventually(() -> assertThat(two.warnings()).doesNotContain("contradict"));
  }

  @Test
  void theWarningsEndWithTheLastOverride() throws IOException {
    Balancer one = start(FARM);
    one.run("set weight shop/web1 7");
    one.haproxy.command("set weight shop/web1 9");
    eventually(() -> assertThat(one.warnings()).contains("contradict"));
    resetAll();
    eventually(() -> assertThat(one.warnings()).doesNotContain("contradict"));
  }

  @Test
  void filesEndAnOverrideOnEachBalancerThatLoadsThem() throws IOException {
    Balancer one = start(FARM);
    Balancer two = start(FARM);
    one.run("disable server shop/web1; set weight shop/web2 7");
    String next = FARM.replace(".11:", ".21:").replace(".12:80", ".12:80 weight 7");
    two.configure(next).reload();
    assertThat(List.of(stateOf(one, "web1"), stateOf(two, "web1")))
        .containsExactly("maint", "ready");
    two.configure(FARM).reload();
    assertThat(servers(two.haproxy)).as("after a rollback").isEqualTo(servers(startPlain(FARM)));
    assertThat(count(Kind.HAPROXY_SERVER)).isEqualTo(2);
    one.configure(next).reload();
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER)).isZero());
  }

  @Test
  void aMissedReturnToTheFileAppliesAlthoughAStateFileHasKeptTheOverride() throws IOException {
    Path state = write("state", "1\n");
    String farm =
        FARM + "  load-server-state-from-file global\nglobal\n  server-state-file " + state + "\n";
    Balancer one = start(farm);
    Balancer two = start(farm);
    one.run("disable server shop/web1; set weight shop/web2 0");
    two.stopDaemon();
    one.send("enable server shop/web1; set weight shop/web2 1");
    write("state", two.haproxy.command("show servers state"));
    two.haproxy.reload();
    two.startDaemon();
    assertThat(servers(two.haproxy)).isEqualTo(servers(one.haproxy));
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER)).isZero());
  }

  @Test
  void aServerThatArrivesWithARolloutGetsItsOverride() throws IOException {
    String next = FARM + "  server web3 127.0.0.13:80\n";
    Balancer one = start(next);
    Balancer two = start(FARM);
    assertThat(one.send("disable server shop/web3")).contains("lb2", "no such server");
    two.configure(next).reload();
    assertThat(stateOf(two, "web3")).isEqualTo("maint");
  }

  @Test
  void theOverridesOfARemovedBackendDoNotReturnWithIt() throws IOException {
    Balancer one = start(FARM);
    one.send("disable server shop/web1; add server shop/web3 127.0.0.13:80");
    one.configure("backend shop2\nfrontend shop\n bind $DIR/x.sock\n");
    Files.writeString(
        one.haproxy.configFile(),
        Files.readString(one.haproxy.configFile()).replace("default_backend shop", ""));
    one.reload();
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER)).isZero());
    one.configure(FARM).reload();
    assertThat(servers(one.haproxy)).isEqualTo(servers(startPlain(FARM)));
  }

  @Test
  void aCommandReachesOtherAddressesButANewHostInheritsOnlyWithPerHostAddresses()
      throws IOException {
    Balancer one = start(FARM);
    Balancer two = start(FARM.replace("127.0.0.", "127.0.2."));
    one.run("disable server shop/web1");
    two.reload();
    assertThat(stateOf(two, "web1")).isEqualTo("maint");
    assertThat(stateOf(start(FARM.replace("127.0.0.", "127.0.3.")), "web1")).isEqualTo("ready");
    perHostAddresses = List.of("shop");
    assertThat(stateOf(start(FARM.replace("127.0.0.", "127.0.4.")), "web1")).isEqualTo("maint");
  }

  @Test
  void aDisabledBackendHarmsNeitherHaproxyNorOtherBackends() throws IOException {
    String other = "backend zoo\n server web1 127.0.0.13:80\n";
    Balancer one = start(FARM.replace(".12:80", ".12:80 id 7") + other);
    one.run(
        "disable server shop/web1; set weight shop/web2 0; set maxconn server shop/web1 3; disable"
            + " server zoo/web1");
    one.stopDaemon();
    for (String farm : List.of(FARM, "backend shop\n server web2 127.0.0.12:80 id 7\n")) {
      one.configure(farm + "  disabled\n" + other).haproxy.reload();
      eventually(
          () -> assertThat(one.haproxy.command("show stat")).containsPattern("zoo,web1,.*MAINT"));
    }
    one.startDaemon();
    one.run("enable server zoo/web1");
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER)).isZero());
  }

  @Test
  void aLongUnfinishedLineDoesNotDelayHaproxysStart() throws IOException {
    Balancer one = start(FARM);
    one.run("disable server shop/web1");
    one.stopDaemon();
    Files.writeString(
        one.data.resolve("haproxy/haproxy-server.overrides"),
        "put\tshop\t" + "x".repeat(3 << 20),
        StandardOpenOption.APPEND);
    one.haproxy.reload();
    eventually(() -> assertThat(stateOf(one, "web1")).isEqualTo("maint"));
  }

  @Test
  void theResetOfAReplacedServerLeavesOneInService() throws IOException {
    Balancer one = start(FARM);
    for (String server : List.of("web1 127.0.0.11:80", "web2 127.0.0.22:80")) {
      one.send(
          "disable server shop/%1$s; del server shop/%1$s; add server shop/%2$s; enable server shop/%1$s"
              .formatted(server.substring(0, 4), server));
    }
    resetAll();
    eventually(
        () ->
            assertThat(one.warnings()).contains("shop/web2 (only a reload").doesNotContain("web1"));
    assertThat(List.of(stateOf(one, "web1"), stateOf(one, "web2"))).containsOnly("ready");
    one.reload();
    assertThat(servers(one.haproxy)).isEqualTo(servers(startPlain(FARM)));
  }

  @Test
  void aBalancerWithOtherFilesGetsTheChangeThatItHasMissed() throws IOException {
    Balancer one = start(FARM);
    Balancer two = start(FARM.replace(".11:80", ".11:80 weight 2"));
    one.run("set weight shop/web1 5");
    eventually(() -> assertThat(log).hasSize(2));
    two.stopDaemon();
    two.haproxy.close();
    one.send("set weight shop/web1 6");
    two.haproxy.start();
    two.startDaemon();
    assertThat(servers(two.haproxy)).isEqualTo(servers(one.haproxy));
  }

  /** Starts lb1 and lb2, and runs the steps while lb2 has a connection to web1. */
  private void whileWeb1IsInUse(ThrowingRunnable steps) throws Throwable {
    try (ServerSocket machine = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String farm =
          "backend shop\n balance roundrobin\n server web1 127.0.0.1:" + machine.getLocalPort();
      start(farm);
      start(farm);
      try (SocketChannel client =
          SocketChannel.open(UnixDomainSocketAddress.of(directory.resolve("lb2/clients.sock")))) {
        client.write(StandardCharsets.US_ASCII.encode("GET / HTTP/1.0\r\n\r\n"));
        try (Socket request = machine.accept()) {
          assertThat(request.isConnected()).isTrue();
          steps.run();
        }
      }
    }
  }

  @Test
  void aDeletionIsRetriedWhileTheServerHasConnections() throws Throwable {
    whileWeb1IsInUse(
        () ->
            assertThat(balancers.get(0).send("disable server shop/web1; del server shop/web1"))
                .contains("Server deleted", "lb2", "connections"));
    eventually(() -> assertThat(servers(balancers.get(1).haproxy)).isEmpty());
  }

  @Test
  void aReplacementThatWaitsForAConnectionLeavesItsBalancerReady() throws Throwable {
    whileWeb1IsInUse(
        () -> {
          Balancer one = balancers.get(0);
          Balancer two = balancers.get(1);
          one.send("disable server shop/web1; del server shop/web1");
          one.send("add server shop/web1 127.0.0.19:80");
          assertThat(one.send("enable server shop/web1")).contains("lb2", "connections");
          eventually(() -> assertThat(two.warnings()).contains("haproxy-overrides-unapplied"));
          assertThat(two.overrides.get(Kind.HAPROXY_SERVER).readiness(cluster.table()))
              .contains(Readiness.READY);
        });
    eventually(
        () ->
            assertThat(servers(balancers.get(1).haproxy))
                .containsEntry("web1", "127.0.0.19:80 ready 1"));
  }

  @Test
  void aSlotsOverrideFollowsItsAddressEvenWithoutAQuorum() throws IOException {
    NameServer dns = new NameServer("127.0.0.1");
    resources.push(dns);
    publish(dns, 1, 2);
    Balancer one = start(DNS_FARM.formatted(dns.port()));
    eventually(() -> assertThat(servers(one.haproxy).values()).contains("127.0.9.2:80 ready 1"));
    publish(dns, 2);
    Balancer two = start(DNS_FARM.formatted(dns.port()));
    eventually(() -> assertThat(servers(two.haproxy).values()).contains("127.0.9.2:80 ready 1"));
    assertThat(
            two.send(
                "disable server shop/web3; disable server shop/web2; disable server shop/web1"))
        .contains("has no address");
    assertThat(servers(one.haproxy).values()).contains("127.0.9.2:80 maint 1");

    one.caughtUp = false;
    publish(dns, 3, 4, 5);
    eventually(
        () ->
            assertThat(servers(one.haproxy).values())
                .containsOnly(
                    "127.0.9.3:80 ready 1", "127.0.9.4:80 ready 1", "127.0.9.5:80 ready 1"));
    publish(dns, 3, 4, 2);
    eventually(
        () ->
            assertThat(servers(one.haproxy).values())
                .containsOnly(
                    "127.0.9.3:80 ready 1", "127.0.9.4:80 ready 1", "127.0.9.2:80 maint 1"));
  }

  private static void publish(NameServer dns, int... machines) throws IOException {
    List<InetAddress> addresses = new ArrayList<>();
    for (int machine : machines) {
      addresses.add(InetAddress.getByName("127.0.9." + machine));
    }
    dns.setAddresses(addresses);
  }

  /** A state file cannot tell a command from the configuration (HAProxy's issues 1412, 2103). */
  @Test
  void aStateFileNeitherEndsAnOverrideNorLosesItsOtherChanges() throws IOException {
    Path saved = write("server.state", "1\n");
    String farm =
        FARM + "  load-server-state-from-file global\nglobal\n  server-state-file " + saved + "\n";
    Balancer one = start(farm);
    one.run("disable server shop/web1; set weight shop/web1 7");
    one.haproxy.command("set server shop/web2 state drain");
    Map<String, String> expected = servers(one.haproxy);
    Files.writeString(saved, one.haproxy.command("show servers state"));
    one.reload();
    assertThat(servers(one.haproxy)).isEqualTo(expected);
    assertThat(servers(start(FARM).haproxy)).containsEntry("web1", "127.0.0.11:80 maint 7");
    resetAll();
    eventually(
        () ->
            assertThat(servers(one.haproxy).values())
                .containsExactly("127.0.0.11:80 ready 1", "127.0.0.12:80 drain 1"));
  }

  @Test
  void aProcessThatReplacesAnotherAtOnceStartsWithTheOverrides() throws IOException {
    Balancer one = start(FARM);
    one.run("disable server shop/web1");
    for (int round = 0; round < 5; round++) {
      one.haproxy.reload();
      one.reload();
      assertThat(stateOf(one, "web1")).isEqualTo("maint");
    }
  }
}
