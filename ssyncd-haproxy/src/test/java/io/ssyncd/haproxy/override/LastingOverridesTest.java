package io.ssyncd.haproxy.override;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Overrides last through reloads and outages, while changes through HAProxy's own socket or by its
 * rules stay on their host.
 */
@Tag("haproxy")
class LastingOverridesTest extends SocketFixture {
  private Path map;
  private Path acl;
  private String sections;

  @BeforeEach
  void writeFiles() throws IOException {
    map = write("routes.map", "a 1\nb 2\n");
    acl = write("blocked.acl", "/old\n");
    sections = sectionsWith(map);
  }

  private String sectionsWith(Path mapFile) {
    return ServerOverridesTest.FARM
        + """
          http-request deny if { path -f %1$s }
          http-request set-var(txn.route) path,map(%2$s)
          http-request set-map(%2$s) %%[urlp(key)] %%[urlp(value),url_dec] if { path /store }
          http-request return status 200
        """
            .formatted(acl, mapFile);
  }

  private List<String> mapOf(Balancer balancer) throws IOException {
    return entries(balancer.haproxy, "map", map);
  }

  private List<String> aclOf(Balancer balancer) throws IOException {
    return entries(balancer.haproxy, "acl", acl);
  }

  /** Returns the status code of the response. */
  private static int request(Balancer balancer, String target) throws IOException {
    Path clients = balancer.haproxy.configFile().resolveSibling("clients.sock");
    try (SocketChannel client = SocketChannel.open(UnixDomainSocketAddress.of(clients))) {
      client.write(ISO_8859_1.encode("GET " + target + " HTTP/1.0\r\n\r\n"));
      String response = new String(Channels.newInputStream(client).readAllBytes(), ISO_8859_1);
      return Integer.parseInt(response.split(" ", 3)[1]);
    }
  }

  /** A restarted daemon reads HAProxy again, and judges every override before this returns. */
  private void restartDaemons() {
    for (Balancer each : balancers) {
      each.stopDaemon();
      each.startDaemon();
    }
  }

  @Test
  void anEntryThatAnAgentsRefillOmitsDoesNotReturn() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("add map " + map + " operator 3");
    for (Balancer each : balancers) {
      each.haproxy.command("add map %1$s ended ban; add map %1$s current ban".formatted(map));
    }
    restartDaemons();
    for (Balancer each : balancers) {
      each.haproxy.reload();
      each.haproxy.command("add map " + map + " current ban");
    }
    restartDaemons();
    assertThat(List.of(mapOf(one), mapOf(two)))
        .containsOnly(List.of("a 1", "b 2", "operator 3", "current ban"));
    assertThat(count(Kind.HAPROXY_MAP)).isEqualTo(1);
  }

  @Test
  void entriesThatARuleTakesFromClientsStayLocal() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("add map " + map + " c 3");
    // HAProxy 3.5 lists this value as if it were two entries.
    assertThat(request(one, "/store?key=client&value=x%0A0x1234%20second%20y")).isEqualTo(200);
    restartDaemons();
    one.run("add map %1$s d 4; set map %1$s a 5".formatted(map));
    assertThat(mapOf(two)).containsExactly("a 5", "b 2", "c 3", "d 4");
    assertThat(one.haproxy.command("get map %1$s client; get map %1$s second".formatted(map)))
        .containsSubsequence("found=yes", "found=no");
    one.reload();
    assertThat(mapOf(one)).isEqualTo(mapOf(two));
  }

  @Test
  void aChangeSurvivesACrashOfHaproxyRightAfterItsResponse() throws IOException {
    Balancer one = start(sections);
    one.run("disable server shop/web1; add acl " + acl + " /new");
    one.haproxy.close();
    one.haproxy.start();
    one.awaitHold();
    assertThat(servers(one.haproxy).get("web1")).contains("maint");
    assertThat(aclOf(one)).containsExactly("/old", "/new");
  }

  @Test
  void simultaneousCommandsEndInTheOrderOfTheLog() throws Exception {
    Balancer one = start(sections);
    Balancer two = start(sections);
    String form = "set weight shop/web1 %1$d; set map %2$s a %1$d";
    for (int round = 1; round <= 20; round++) {
      String other = form.formatted(100 + round, map);
      FutureTask<String> response = new FutureTask<>(() -> two.send(other));
      new Thread(response).start();
      one.run(form.formatted(1 + round, map));
      assertThat(response.get()).isBlank();
      for (Balancer each : balancers) {
        eventually(
            () -> {
              assertThat(servers(each.haproxy).get("web1"))
                  .endsWith(" " + committedValue(Kind.HAPROXY_SERVER));
              assertThat(mapOf(each))
                  .containsExactly("a " + committedValue(Kind.HAPROXY_MAP), "b 2");
            });
      }
    }
  }

  /** Returns the value of the only override of a kind. */
  private String committedValue(Kind kind) {
    return cluster.table().counts().keySet().stream()
        .filter(scope -> scope.kind() == kind)
        .flatMap(scope -> cluster.table().records(scope).stream())
        .map(record -> OverrideRecord.of(record).values().get(0))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void theOverridesOfARemovedFileDoNotReturnWithIt() throws IOException {
    Balancer one = start(sections);
    one.run("set map %1$s a 7; clear acl %2$s; add acl %2$s /new".formatted(map, acl));
    one.configure(ServerOverridesTest.FARM).reload();
    eventually(() -> assertThat(count(Kind.HAPROXY_MAP)).isZero());
    one.configure(sections).reload();
    assertThat(mapOf(one)).containsExactly("a 1", "b 2");
    assertThat(aclOf(one)).containsExactly("/old");
  }

  @Test
  void serversThatAreReplacedThroughHaproxysOwnSocketStayInServiceElsewhere() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("set weight shop/web1 7");
    for (String server : List.of("shop/web1", "shop/web2")) {
      assertThat(
              one.haproxy.command(
                  "disable server %1$s; del server %1$s; add server %1$sb 127.0.0.13:80; enable server %1$sb"
                      .formatted(server)))
          .contains("Server deleted", "New server registered");
    }
    restartDaemons();
    assertThat(servers(one.haproxy)).containsOnlyKeys("web1b", "web2b");
    assertThat(servers(two.haproxy).values())
        .containsExactly("127.0.0.11:80 ready 7", "127.0.0.12:80 ready 1");
  }

  @Test
  void disablingAndDeletingReachAllBalancersRightAfterAnAddition() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    assertThat(one.send("add server shop/web3 127.0.0.13:80; enable server shop/web3"))
        .doesNotContain("ssyncd:");
    one.run("disable server shop/web1; disable server shop/web2; disable server shop/web3");
    assertThat(servers(two.haproxy).values()).hasSize(3).allMatch(each -> each.contains("maint"));
    assertThat(one.send("del server shop/web1").strip()).isEqualTo("Server deleted.");
    assertThat(servers(two.haproxy)).containsOnlyKeys("web2", "web3");
  }

  @Test
  void aMapWithARelativePathIsChangedAndResetExactly() throws IOException {
    // HAProxy inherits this process's working directory.
    map = Path.of("").toAbsolutePath().relativize(map);
    Balancer one = start(sectionsWith(map));
    Balancer two = start(sectionsWith(map));
    one.run("del map %1$s a; set map %1$s b 7; add map %1$s c 3".formatted(map));
    assertThat(mapOf(two)).containsExactly("b 7", "c 3");
    two.reload();
    restartDaemons();
    assertThat(List.of(mapOf(one), mapOf(two))).containsOnly(List.of("b 7", "c 3"));
    resetAll();
    for (Balancer each : balancers) {
      eventually(() -> assertThat(mapOf(each)).containsExactlyInAnyOrder("a 1", "b 2"));
    }
  }

  @Test
  void aFileThatWasEditedBeforeTheDaemonsStartDoesNotHideWhatHaproxyLoaded() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("set map %1$s a 7; add map %1$s c 3".formatted(map));
    two.stopDaemon();
    two.haproxy.reload();
    write("routes.map", "other 0\n");
    two.startDaemon();
    two.run("del map " + map + " b");
    assertThat(List.of(mapOf(one), mapOf(two))).containsOnly(List.of("a 7", "c 3"));
    resetAll();
    for (Balancer each : balancers) {
      eventually(() -> assertThat(mapOf(each)).containsExactly("a 1", "b 2"));
    }
  }

  @Test
  void aCommandRightAfterAReloadEndsItsOverride() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("disable server shop/web1; add acl " + acl + " /new");
    one.haproxy.reload();
    one.run("set server shop/web1 state ready; del acl " + acl + " /new");
    eventually(() -> assertThat(count(Kind.HAPROXY_SERVER) + count(Kind.HAPROXY_MAP)).isZero());
    for (Balancer each : List.of(one, two)) {
      assertThat(servers(each.haproxy).get("web1")).contains("ready");
      assertThat(aclOf(each)).containsExactly("/old");
    }
  }

  @Test
  void aLocalCommandThatPrecedesTheDaemonsFirstWriteStays() throws IOException {
    Balancer one = start(sections);
    one.run("disable server shop/web1; add acl " + acl + " /new");
    one.stopDaemon();
    one.haproxy.reload();
    assertThat(one.haproxy.command("del acl " + acl + " /new")).isBlank();
    // Before HAProxy 2.8, the start script changes servers only after it has waited for a daemon.
    eventually(() -> assertThat(servers(one.haproxy).get("web1")).contains("maint"));
    one.haproxy.command("set server shop/web1 state ready");
    one.startDaemon();
    eventually(() -> assertThat(one.warnings()).contains("reset shop/web1", "reset " + acl));
    assertThat(servers(one.haproxy).get("web1")).contains("ready");
    assertThat(aclOf(one)).containsExactly("/old");
  }

  @Test
  void aLocalChangeOfAnOverriddenKeySurvivesLaterWritesToItsMap() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("set map %1$s a 7; del map %1$s b".formatted(map));
    two.haproxy.command("set map " + map + " a local");
    one.run("add map " + map + " c 3");
    // The return of a deleted line rewrites the map from a dump.
    resetKey("b");
    eventually(() -> assertThat(mapOf(two)).containsExactly("a local", "b 2", "c 3"));
  }

  /** Does what {@code overrides reset MAP --key KEY} does. */
  private void resetKey(String key) {
    commit(
        new Mutation.Delete(
            OverrideRecord.recordKey(new Scope(Kind.HAPROXY_MAP, map.toString()), key)));
  }

  @Test
  void aPreparedVersionSurvivesAnotherBalancersChangesOfSingleKeys() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    two.send("prepare map %1$s; add map @1 %1$s z 9".formatted(map));
    one.run("add map %1$s c 3; set map %1$s a 7; del map %1$s b".formatted(map));
    two.run("commit map @1 " + map);
    assertThat(List.of(mapOf(one), mapOf(two))).containsOnly(List.of("z 9"));
  }

  @Test
  void aLaterCommitDiscardsAPreparedVersionAsInHaproxy() throws IOException {
    HaproxyProcess plain = startPlain(sections);
    Balancer one = start(sections);
    Balancer two = start(sections);
    String pending = "prepare map %1$s; add map @1 %1$s y 8".formatted(map);
    plain.command(pending);
    two.send(pending);
    String later = "prepare map %2$s; add map @%1$d %2$s z 9; commit map @%1$d %2$s";
    plain.command(later.formatted(2, map));
    one.send(later.formatted(1, map));
    String commit = "commit map @1 " + map;
    assertThat(two.send(commit)).isNotBlank().isEqualTo(plain.command(commit));
    assertThat(List.of(mapOf(one), mapOf(two))).containsOnly(List.of("z 9"));
  }

  @Test
  void aPreparedVersionSurvivesAnotherBalancersClear() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    two.send("prepare map %1$s; add map @1 %1$s y 8".formatted(map));
    one.run("clear map " + map);
    two.run("commit map @1 " + map);
    assertThat(List.of(mapOf(one), mapOf(two))).containsOnly(List.of("y 8"));
  }

  @Test
  void aLineBreakFromAClientNeverBecomesAnEntry() throws IOException {
    Balancer one = start(sections);
    one.run("del map " + map + " b");
    assertThat(request(one, "/store?key=client&value=x%0A0x1234%20second%20y")).isEqualTo(200);
    resetAll();
    eventually(() -> assertThat(mapOf(one)).contains("b 2"));
    assertThat(one.haproxy.command("get map " + map + " second")).contains("found=no");
  }

  @Test
  void aRestoredLinePrecedesAnAgentsEntriesEvenAfterARejectedAddition() throws IOException {
    write("routes.map", "10.0.0.1 a\n10.0.0.2 b\n");
    Balancer one = start(sections.replace("path,map(", "src,map_ip("));
    assertThat(one.send("add map " + map + " invalid x")).isNotBlank();
    one.run("del map " + map + " 10.0.0.1");
    one.haproxy.command("add map " + map + " 10.1.0.0/16 agent");
    resetAll();
    eventually(
        () ->
            assertThat(mapOf(one))
                .containsExactly("10.0.0.1 a", "10.0.0.2 b", "10.1.0.0/16 agent"));
  }

  @Test
  void aResetSparesAServerThatABalancerHadInItsFiles() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections + "  server web3 127.0.0.13:80\n");
    one.run("add acl " + acl + " /new");
    two.reload();
    one.send("add server shop/web3 127.0.0.13:80");
    resetAll();
    balancers.forEach(Balancer::awaitHold);
    assertThat(servers(one.haproxy)).doesNotContainKey("web3");
    assertThat(servers(two.haproxy)).containsEntry("web3", "127.0.0.13:80 ready 1");
  }

  @Test
  void aResponseCoversMoreKeysThanOneRequestHolds() throws IOException {
    String large = sections + "global\n  tune.bufsize 1048576\n";
    Balancer one = start(large);
    Balancer two = start(large);
    StringBuilder command = new StringBuilder("add map " + map + " <<\n");
    for (int i = 0; i < 1500; i++) {
      command.append("k".repeat(200)).append(i).append(" v\n");
    }
    one.run(command.toString());
    assertThat(mapOf(two)).hasSize(1502).isEqualTo(mapOf(one));
  }

  @Test
  void setReplacesTheValueThatAnAgentHasAddedOnEveryBalancer() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("add map " + map + " c 3");
    for (Balancer each : balancers) {
      each.haproxy.command("add map " + map + " agent old");
    }
    one.run("set map " + map + " agent new");
    assertThat(List.of(mapOf(one), mapOf(two)))
        .containsOnly(List.of("a 1", "b 2", "c 3", "agent new"));
  }

  @Test
  void anEntryThatArrivesLateTakesItsPlaceInTheOrder() throws IOException {
    Balancer one = start(sections);
    one.run("add map " + map + " late 1");
    Mutation late = log.get(0);
    resetAll();
    eventually(() -> assertThat(mapOf(one)).hasSize(2));
    one.run("add map " + map + " early 2");
    commit(late);
    eventually(() -> assertThat(mapOf(one)).containsExactly("a 1", "b 2", "late 1", "early 2"));
  }

  @Test
  void aBalancerWithOldFilesAppliesASecondChangeThatItHasMissed() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("set weight shop/web1 5");
    one.configure(sections.replace("127.0.0.11:80", "127.0.0.11:80 weight 5")).reload();
    eventually(() -> assertThat(log).hasSize(2));
    two.stopDaemon();
    assertThat(one.send("set weight shop/web1 7")).contains("lb2 has not applied it yet");
    two.haproxy.reload();
    two.startDaemon();
    assertThat(servers(two.haproxy)).containsEntry("web1", "127.0.0.11:80 ready 7");
  }

  @Test
  void overridesSurviveTheLossOfADataDirectory() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.send(
        "add server shop/web3 127.0.0.13:80; enable server shop/web3;"
            + " set server shop/web1 addr 127.0.0.19 port 81; set weight shop/web1 4;"
            + " set maxconn server shop/web2 9");
    two.stopDaemon();
    Files.move(two.data, directory.resolve("lost"));
    two.startDaemon();
    two.reload();
    assertThat(servers(two.haproxy))
        .isEqualTo(servers(one.haproxy))
        .containsEntry("web1", "127.0.0.19:81 ready 4")
        .containsEntry("web3", "127.0.0.13:80 ready 1");
    assertThat(two.haproxy.command("show stat shop 4 2")).containsPattern("web2(,\\d+){4},9,");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aStateFileDoesNotSeparateAnOverriddenPortFromItsHost(boolean withScript) throws IOException {
    loadsStartScript = withScript;
    Path saved = write("server.state", "1\n");
    Balancer one =
        start(
            sections
                + "  load-server-state-from-file global\nglobal\n  server-state-file "
                + saved);
    one.send("set server shop/web1 addr 127.0.0.19 port 81; set weight shop/web1 4");
    Files.writeString(saved, one.haproxy.command("show servers state"));
    one.reload();
    eventually(
        () -> assertThat(servers(one.haproxy)).containsEntry("web1", "127.0.0.19:81 ready 4"));
    resetAll();
    eventually(
        () -> assertThat(servers(one.haproxy)).containsEntry("web1", "127.0.0.11:80 ready 1"));
  }

  @Test
  void aDeletionWhoseOutcomeWasUnknownCanBeRepeated() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    one.run("disable server shop/web1");
    one.commitsArrive = false;
    assertThat(one.send("del server shop/web1")).contains("outcome is unknown");
    one.commitsArrive = true;
    assertThat(one.send("del server shop/web1").strip()).isEqualTo("Server deleted.");
    assertThat(servers(two.haproxy)).containsOnlyKeys("web2");
  }

  @Test
  void aHugeVersionOfOneMapDoesNotKeepTheScriptFromOtherFiles() throws IOException {
    write("routes.map", ("/" + "k".repeat(4000) + " v\n").repeat(9000));
    Balancer one = start(sections);
    one.run("clear map %s; add acl %s /new".formatted(map, acl));
    one.stopDaemon();
    one.haproxy.reload();
    assertThat(request(one, "/new")).isEqualTo(403);
  }

  @Test
  void aResetReachesABalancerThatWasDownAndHasReloaded() throws IOException {
    Balancer one = start(sections);
    Balancer two = start(sections);
    two.run("disable server shop/web1; add acl " + acl + " /new");
    two.stopDaemon();
    resetAll();
    two.haproxy.reload();
    eventually(() -> assertThat(servers(two.haproxy).get("web1")).contains("maint"));
    assertThat(aclOf(two)).contains("/new");
    two.startDaemon();
    one.awaitHold();
    for (Balancer each : balancers) {
      assertThat(servers(each.haproxy).get("web1")).contains("ready");
      assertThat(aclOf(each)).containsExactly("/old");
    }
    assertThat(count(Kind.HAPROXY_SERVER) + count(Kind.HAPROXY_MAP)).isZero();
  }

  @Test
  void theFirstClientOfAProcessThatNoDaemonWritesIsDenied() throws IOException {
    Balancer one = start(sections);
    one.run("add acl %1$s /new; del acl %1$s /old".formatted(acl));
    one.stopDaemon();
    for (int round = 0; round < 3; round++) {
      one.haproxy.reload();
      assertThat(request(one, "/new")).isEqualTo(403);
      assertThat(request(one, "/old")).isEqualTo(200);
    }
  }
}
