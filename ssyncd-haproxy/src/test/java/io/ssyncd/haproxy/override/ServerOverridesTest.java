package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("haproxy")
class ServerOverridesTest extends OverrideFixture {
  private static final String BACKEND =
      """
      backend shop
        balance roundrobin
        server a $DIR/a.sock weight 10
        server b $DIR/b.sock disabled
        server agent 127.0.0.1:9 agent-check agent-port 9
        server-template slot 2 localhost:9
      """;

  @Override
  OverrideKind descriptor() {
    return OverrideKind.SERVERS;
  }

  @Override
  String prepare() {
    return BACKEND;
  }

  @Override
  List<String> initialSelection() {
    return List.of("shop");
  }

  static String show(Balancer balancer, String server) throws IOException {
    return ServerListing.parseAll(
            balancer.haproxy.command("show servers state"), new MapGlobs(List.of("shop")))
        .stream()
        .filter(row -> row.name().equals(server))
        .map(row -> row.state() + " " + row.weight())
        .collect(Collectors.joining());
  }

  private void assertBoth(String server, String expected) throws Exception {
    settle();
    assertThat(List.of(show(one, server), show(two, server))).containsOnly(expected);
  }

  @Test
  void changesApplyEverywhereAndAReturnToTheFileDeletesThem() throws Exception {
    one.run("set server shop/a state drain");
    two.run("set weight shop/a 50%; enable server shop/b");
    assertBoth("a", "drain 5");
    assertBoth("b", "ready 1");
    assertThat(two.warnings())
        .contains("haproxy-servers-held", "shop/a (drain)")
        .doesNotContain("shop/b");
    two.run("set server shop/a state ready; set weight shop/a 10; disable server shop/b");
    assertBoth("a", "ready 10");
    assertBoth("b", "maint 1");
    eventually(() -> assertThat(overrideCount()).isZero());
  }

  @Test
  void leaderWithoutAnAdminSocketIsReadyUntilItMissesAnOverride() throws Exception {
    one.stopDaemon();
    Files.delete(one.haproxy.adminSocket());
    one.startDaemon();
    eventually(() -> assertThat(one.warnings()).contains("cannot use HAProxy's admin socket"));
    assertThat(one.isReady()).isTrue();
    two.run("set server shop/a state drain");
    eventually(() -> assertThat(one.isReady()).isFalse());
  }

  @Test
  void agentsAreExcludedAndNamed() throws Exception {
    one.run("disable server shop/agent");
    settle();
    assertThat(List.of(show(one, "agent"), show(two, "agent")))
        .containsExactly("maint 1", "ready 1");
    assertThat(two.warnings()).contains("haproxy-servers-excluded", "shop/agent");
  }

  @Test
  void templateSlotsAreIdentifiedByTheirAddress() throws Exception {
    one.haproxy.command(
        "set server shop/slot1 addr 127.0.0.2; set server shop/slot2 addr 127.0.0.3");
    two.haproxy.command(
        "set server shop/slot1 addr 127.0.0.3; set server shop/slot2 addr 127.0.0.2");
    settle();
    one.run("disable server shop/slot1");
    settle();
    assertThat(List.of(show(two, "slot1"), show(two, "slot2")))
        .containsExactly("ready 1", "maint 1");
    two.haproxy.command("set server shop/slot2 addr 127.0.0.4");
    settle();
    assertThat(List.of(show(one, "slot1"), show(two, "slot2")))
        .containsExactly("maint 1", "ready 1");
  }

  @Test
  void slotsThatShareAnAddressAfterAReloadFollowItsOverride() throws Exception {
    one.haproxy.command("set server shop/slot2 addr 127.0.0.3");
    settle();
    one.run("disable server shop/slot1");
    settle();
    assertThat(List.of(show(one, "slot2"), show(two, "slot1"), show(two, "slot2")))
        .containsExactly("ready 1", "maint 1", "maint 1");
  }

  @Test
  void aPlaceholderIsNeverEnabledWithoutItsAddress() throws Exception {
    String spares = BACKEND + "  server-template spare 2 127.0.0.9:9 disabled";
    one.haproxy.configure(spares + "\n  server other 127.0.0.5:9 disabled");
    two.haproxy.configure(spares + "\n  server other 127.0.0.9:9 disabled");
    one.reload();
    two.reload();
    one.haproxy.command("set server shop/spare1 addr 127.0.0.2; enable server shop/spare1");
    one.run("enable server shop/spare2");
    assertBoth("spare2", "ready 1");
    assertThat(List.of(show(one, "spare1"), show(two, "spare1")))
        .containsExactly("ready 1", "maint 1");
    assertThat(one.warnings()).contains("shop/spare1 (address set at run time)");
    assertThat(two.isReady()).isTrue();

    one.run("enable server shop/other");
    settle();
    assertThat(show(two, "other")).isEqualTo("maint 1");
    assertThat(two.isReady()).isFalse();
  }

  @Test
  void anAddedServerStaysInMaintenanceUntilItIsEnabled() throws Exception {
    one.haproxy.command("add server shop/new 127.0.0.1:9");
    settle();
    one.run("enable server shop/new");
    two.haproxy.command("add server shop/new 127.0.0.1:9");
    settle();
    assertThat(List.of(show(one, "new"), show(two, "new"))).containsExactly("ready 1", "maint 1");
    two.run("enable server shop/new");
    settle();
    two.run("disable server shop/new");
    assertBoth("new", "maint 1");
  }

  @Test
  void changesAroundAReloadSurviveItAndARestart() throws Exception {
    one.run("disable server shop/a");
    one.haproxy.reload();
    one.run("set weight shop/a 3");
    eventually(() -> assertThat(show(one, "a")).isEqualTo("maint 3"));
    assertBoth("a", "maint 3");
    two.haproxy.close();
    two.haproxy.start();
    assertBoth("a", "maint 3");
  }

  @Test
  void aRollingDeploymentSupersedesOnlyTheValueThatItChanges() throws Exception {
    one.run("set weight shop/a 3; set server shop/a state drain");
    settle();
    two.haproxy.configure(BACKEND.replace("weight 10", "weight 20"));
    two.reload();
    assertThat(List.of(show(one, "a"), show(two, "a"))).containsExactly("drain 3", "drain 20");
    assertThat(two.warnings()).contains("haproxy-overrides-superseded");
    one.haproxy.configure(BACKEND.replace("weight 10", "weight 20"));
    one.reload();
    eventually(() -> assertThat(overrideCount()).isEqualTo(1));
    two.haproxy.configure(BACKEND);
    two.reload();
    assertThat(show(two, "a")).isEqualTo("drain 10");
  }

  @Test
  void aChangeReplacesAValueThatAnotherBalancerHadLoadedBefore() throws Exception {
    two.haproxy.configure(BACKEND.replace("weight 10", "weight 20"));
    two.reload();
    one.run("set weight shop/a 3");
    assertBoth("a", "ready 3");
    OpaqueKey key = OverrideRecord.recordKey(new Scope(kind(), "shop"), "a weight");
    eventually(
        () -> assertThat(OverrideRecord.of(cluster.table().get(key)).alsoReplaces()).hasSize(1));
    two.reload();
    assertBoth("a", "ready 3");
  }

  @Test
  void aChangeWithoutAQuorumOutlastsBothProcessesAndLosesToALaterOne() throws Exception {
    two.hasQuorum = false;
    two.run("disable server shop/a; set weight shop/a 3");
    two.poll();
    two.stopDaemon();
    two.haproxy.close();
    two.haproxy.start();
    two.startDaemon();
    one.run("set weight shop/a 7");
    settle();
    assertThat(List.of(show(one, "a"), show(two, "a"))).containsExactly("ready 7", "maint 3");
    two.hasQuorum = true;
    assertBoth("a", "maint 7");
  }

  @Test
  void aChangeWithoutAQuorumLosesToALaterReturnToTheFile() throws Exception {
    one.run("set weight shop/a 7");
    settle();
    two.hasQuorum = false;
    two.run("set weight shop/a 3");
    two.poll();
    one.run("set weight shop/a 10");
    settle();
    two.hasQuorum = true;
    assertBoth("a", "ready 10");
    eventually(() -> assertThat(overrideCount()).isZero());
  }

  @Test
  void aRestartedDaemonTellsItsOwnWritesFromAnOperators() throws Exception {
    one.run("disable server shop/a");
    settle();
    two.stopDaemon();
    one.run("enable server shop/a");
    two.run("set weight shop/a 3");
    settle();
    two.startDaemon();
    assertBoth("a", "ready 3");
  }

  @Test
  void aReplicaThatHasNotCaughtUpUndoesNothing() throws Exception {
    one.run("disable server shop/a");
    settle();
    two.stopDaemon();
    two.caughtUp = false;
    two.replica = new InMemoryReplicatedState().table();
    two.startDaemon();
    assertBoth("a", "maint 10");
  }

  @Test
  void changesFromBeforeTheFirstStartAreAdopted() throws Exception {
    two.stopDaemon();
    Files.delete(directory.resolve("two-data/haproxy-server.state"));
    two.run("disable server shop/a");
    two.startDaemon();
    assertBoth("a", "maint 10");
  }

  @Test
  void anOutdatedServerStateFileIsNoChange() throws Exception {
    Path file = directory.resolve("server-state");
    one.run("disable server shop/a");
    // The tenth column is the age of the state, in seconds.
    Files.writeString(
        file,
        one.haproxy
            .command("show servers state")
            .replaceAll("(?m)^((?:[^#\\s]+ ){9})\\d+", "$1600"));
    one.run("enable server shop/a");
    one.haproxy.configure(
        BACKEND + "  load-server-state-from-file global\nglobal\n  server-state-file " + file);
    one.haproxy.reload();
    assertThat(show(one, "a")).isEqualTo("maint 10");
    eventually(() -> assertThat(show(one, "a")).isEqualTo("ready 10"));
    assertBoth("a", "ready 10");
  }

  @Test
  void aBalancerThatCannotApplyAChangeIsNotReady() throws Exception {
    two.haproxy.configure(BACKEND.replace("roundrobin", "static-rr"));
    two.reload();
    one.run("set weight shop/a 3; disable server shop/a");
    settle();
    assertThat(show(two, "a")).isEqualTo("maint 10");
    assertThat(two.isReady()).isFalse();
    one.run("set weight shop/a 10");
    settle();
    assertThat(two.isReady()).isTrue();

    two.stopDaemon();
    two.selection = List.of("other");
    two.startDaemon();
    settle();
    assertThat(two.isReady()).isFalse();
    assertThat(two.warnings()).contains("haproxy.server-states does not select it", "lists other");
  }

  @Test
  void aChangeSurvivesTheCleanupOfTheRecordThatItFollows() throws Exception {
    two.run("disable server shop/a");
    settle();
    one.stopDaemon();
    two.run("enable server shop/a");
    settle();
    two.hasQuorum = false;
    two.run("set server shop/a state drain");
    two.poll();
    one.startDaemon();
    eventually(() -> assertThat(overrideCount()).isZero());

    two.hasQuorum = true;

    assertBoth("a", "drain 10");
  }

  @Test
  void aRollbackDoesNotReviveAnOverrideThatTheFileHadTakenOver() throws Exception {
    one.run("set weight shop/a 3");
    settle();
    for (String file : List.of(BACKEND.replace("weight 10", "weight 3"), BACKEND)) {
      two.haproxy.configure(file);
      two.reload();
    }
    settle();

    assertThat(List.of(show(one, "a"), show(two, "a"))).containsExactly("ready 3", "ready 10");
  }

  @Test
  void aWriteDoesNotOverwriteACommandThatArrivesWhileItsPlanIsSaved() throws Exception {
    assertThat(raceWithWrite(new Scope(kind(), "shop"), "a weight", "5", "set weight shop/a 77"))
        .containsExactly("77");
  }
}
