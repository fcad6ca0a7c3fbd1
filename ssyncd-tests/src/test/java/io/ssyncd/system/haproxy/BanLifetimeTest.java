package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.BanningBalancers.BRIEF;
import static io.ssyncd.system.haproxy.BanningBalancers.BRIEF_EXPIRY;
import static io.ssyncd.system.haproxy.BanningBalancers.BRIEF_SESSIONS;
import static io.ssyncd.system.haproxy.BanningBalancers.BULK_SIZE;
import static io.ssyncd.system.haproxy.BanningBalancers.LISTED;
import static io.ssyncd.system.haproxy.BanningBalancers.TAGGED;
import static io.ssyncd.system.haproxy.BanningBalancers.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A ban begins and ends as it does with plain peers. The tests of each mode share one cluster, and
 * use different clients.
 */
@Tag("haproxy")
@ExtendWith(ShowsLogsOnFailure.class)
@ParameterizedClass
@ValueSource(strings = {"active-standby", "active-active"})
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class BanLifetimeTest {
  private static final int TEMPORARY_FAILURE = 75;

  @TempDir static Path dir;
  private static BanningBalancers site;

  @Parameter String mode = "";
  private TestClusterMember leader;
  private TestClusterMember follower;

  @BeforeParameterizedClassInvocation
  static void startCluster(String mode) throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    site = new BanningBalancers(ClusterSpec.inDirectory(dir.resolve(mode)), mode);
    site.start();
  }

  @AfterParameterizedClassInvocation
  static void stopCluster() {
    if (site != null) {
      site.close();
    }
  }

  @BeforeEach
  void awaitHealthyCluster() {
    site.startMissingDaemons();
    leader = site.daemons().awaitLeader();
    follower = site.daemons().followers().get(0);
  }

  @Test
  void clearTableAndPurgeLiftABanThatARuleReadsWithInTable() throws Exception {
    String cleared = "192.0.2.1";
    String purged = "192.0.2.2";
    String bystander = "192.0.2.3";
    for (String address : List.of(bystander, purged, cleared)) {
      site.ban(leader, LISTED, address);
    }

    site.clearEverywhere(LISTED, cleared);
    leader.runCtl("purge", "--address", purged, "--yes").assertSuccess();

    assertThat(site.denying(LISTED, purged)).as("balancers that deny after the purge").isEmpty();
    site.assertStaysLifted(LISTED, cleared);
    site.assertStaysLifted(LISTED, purged);
    assertThat(site.denying(LISTED, bystander)).hasSize(3);
  }

  @Test
  void reloadRightAfterClearTableBringsNoBanBack() throws Exception {
    String cleared = "192.0.2.11";
    String bystander = "192.0.2.12";
    site.ban(leader, TAGGED, bystander);
    site.ban(leader, TAGGED, cleared);

    site.clearEverywhere(TAGGED, cleared);
    for (TestClusterMember member : site.all()) {
      site.haproxy(member).reload();
    }
    site.all().forEach(member -> site.haproxy(member).awaitEndOfHold());

    assertThat(site.denying(TAGGED, cleared)).as("balancers that deny after the reload").isEmpty();
    site.assertStaysLifted(TAGGED, cleared);
    assertThat(site.denying(TAGGED, bystander)).hasSize(3);
  }

  @Test
  void bansThatWereLiftedWhileOneDaemonWasDownStayLifted() throws Exception {
    String setElsewhere = "192.0.2.21";
    String setEverywhere = "192.0.2.22";
    String setWithoutDaemon = "192.0.2.23";
    String purged = "192.0.2.24";
    String cleared = "192.0.2.25";
    String bystander = "192.0.2.26";
    List<String> lifted = List.of(setElsewhere, setEverywhere, setWithoutDaemon, purged, cleared);
    site.ban(leader, TAGGED, bystander);
    site.ban(leader, LISTED, cleared);
    for (String address : lifted) {
      site.ban(leader, TAGGED, address);
    }
    site.flush();
    TestClusterMember absent = leader;
    absent.kill();
    TestClusterMember successor = site.daemons().awaitLeader();
    site.flush();

    site.setTag(successor, TAGGED, setElsewhere, 0);
    for (TestClusterMember member : site.all()) {
      site.setTag(member, TAGGED, setEverywhere, 0);
    }
    site.setTag(absent, TAGGED, setWithoutDaemon, 0);
    site.clearEverywhere(TAGGED, cleared);
    site.clearEverywhere(LISTED, cleared);
    assertThat(successor.runCtl("purge", "--address", purged, "--yes").exitCode())
        .isEqualTo(TEMPORARY_FAILURE);
    site.flush();
    // These requests make the outdated bans newer than their lifts.
    for (String address : List.of(setElsewhere, setEverywhere, purged)) {
      assertThat(site.request(absent, "/track", address)).isEqualTo(200);
    }
    site.startMissingDaemons();
    site.flush();

    for (String address : lifted) {
      site.assertStaysLifted(TAGGED, address);
    }
    site.assertStaysLifted(LISTED, cleared);
    assertThat(site.denying(TAGGED, bystander)).hasSize(3);
  }

  @Test
  void banThatWasClearedWhileAllDaemonsWereDownStaysLifted() throws Exception {
    String cleared = "192.0.2.31";
    String bystander = "192.0.2.32";
    for (String table : List.of(TAGGED, LISTED)) {
      site.ban(leader, table, bystander);
      site.ban(leader, table, cleared);
    }
    site.flush();
    site.all().forEach(TestClusterMember::kill);

    site.clearEverywhere(TAGGED, cleared);
    site.clearEverywhere(LISTED, cleared);
    site.startMissingDaemons();

    for (String table : List.of(TAGGED, LISTED)) {
      assertThat(site.denying(table, cleared)).as("balancers that deny in %s", table).isEmpty();
      site.assertStaysLifted(table, cleared);
      assertThat(site.denying(table, bystander)).hasSize(3);
    }
  }

  /** HAProxy cannot delete an entry that is in use, and announces it again when the use ends. */
  @Test
  void entryThatAConnectionHoldsDuringAnUnbanIsGoneAfterThatConnection() throws Exception {
    String address = "192.0.2.41";
    site.ban(leader, LISTED, address);
    CompletableFuture<Integer> unban;
    try (SocketChannel connection = site.connectTracked(leader, address)) {
      site.flush();
      // The command may wait for the connection.
      unban = CompletableFuture.supplyAsync(() -> follower.runCtl("unban", address).exitCode());
      await("the commit of the unban", () -> !site.hasCommittedBan(leader, LISTED, address));
      site.flush();
      assertThat(connection.isOpen()).isTrue();
      assertThat(site.denies(leader, LISTED, address)).as("the entry is still in use").isTrue();
    }

    await("the deletion of the released entry", () -> site.denying(LISTED, address).isEmpty());
    assertThat(unban.get()).isIn(0, TEMPORARY_FAILURE);
    site.assertStaysLifted(LISTED, address);
  }

  /**
   * A slow test cannot fail these checks: an entry counts as early only if it was gone before its
   * time, and as late only if it was present after its time.
   */
  @Test
  void entriesOfADeadBalancerExpireWhenTheyWouldWithPlainPeers() throws Exception {
    String banned = "192.0.2.51";
    String used = "192.0.2.52";
    List<TestClusterMember> survivors = site.daemons().followers();
    site.setTag(leader, BRIEF, banned, 1);
    long banEndNanos = System.nanoTime() + BRIEF_EXPIRY.plusSeconds(1).toNanos();
    assertThat(site.request(leader, "/visit", used)).isEqualTo(200);
    // The second use is too early for haproxy.refresh-percent, whose default is a tenth.
    long secondUseNanos = System.nanoTime() + BRIEF_EXPIRY.dividedBy(14).toNanos();
    await("the time of the second use", () -> System.nanoTime() - secondUseNanos >= 0);
    long useEndNanos = System.nanoTime() + BRIEF_EXPIRY.minus(Duration.ofMillis(50)).toNanos();
    assertThat(site.request(leader, "/visit", used)).isEqualTo(200);
    site.flush();
    site.awaitBan(survivors, BRIEF, banned);

    leader.kill();
    site.haproxy(leader).close();
    try {
      await(
          "the end of the ban and of the session",
          () -> {
            long beforeNanos = System.nanoTime();
            for (TestClusterMember member : survivors) {
              assertThat(site.denies(member, BRIEF, banned) && beforeNanos - banEndNanos > 0)
                  .as("%s has the ban more than 1 s after its end", member.name())
                  .isFalse();
              boolean isGone = !site.denies(member, BRIEF_SESSIONS, used);
              long earlyNanos = useEndNanos - System.nanoTime();
              assertThat(isGone && earlyNanos > 0)
                  .as("%s lost the session %d ms early", member.name(), earlyNanos / 1_000_000)
                  .isFalse();
            }
            return beforeNanos - banEndNanos > 0 && beforeNanos - useEndNanos > 0;
          });
    } finally {
      site.haproxy(leader).start();
    }
  }

  /** Runs last, because its entries would slow the other tests. */
  @Test
  @Order(Integer.MAX_VALUE)
  void banOvertakesTheRewriteOfAFullTable() throws Exception {
    int batch = BULK_SIZE / 8;
    for (int i = 0; i < 10; i++) {
      for (int from = i * batch; from < (i + 1) * batch; from += 250) {
        site.run(
            leader,
            IntStream.range(from, from + 250)
                .mapToObj(key -> "set table bulk key " + key + " data.gpt0 1")
                .collect(Collectors.joining(";")));
      }
      site.ban(leader, TAGGED, "192.0.2." + (100 + i));
    }

    // An attempt proves nothing if a slow test misses the refill, so there are several.
    boolean overtook = false;
    for (int attempt = 0; attempt < 3 && !overtook; attempt++) {
      overtook = doesBanOvertakeRefill("192.0.2." + (120 + attempt));
    }
    assertThat(overtook).as("%s: the ban arrives before the end of the refill", mode).isTrue();
  }

  /**
   * Suspends a new HAProxy early in its refill, so that the ban is committed during that refill.
   */
  private boolean doesBanOvertakeRefill(String address) throws IOException {
    HaproxyProcess receiver = site.haproxy(follower);
    ProcessHandle oldWorker = ProcessHandle.of(receiver.workerPid()).orElseThrow();
    receiver.close();
    await("the exit of HAProxy's worker", () -> oldWorker.info().command().isEmpty());
    long worker = receiver.start().workerPid();
    await("the start of the refill", () -> receiver.entryCount("bulk") > 0);
    HaproxyProcess.signal("STOP", worker);
    try {
      site.setTag(leader, TAGGED, address, 1);
      await("the commit of the ban", () -> site.hasCommittedBan(follower, TAGGED, address));
    } finally {
      HaproxyProcess.signal("CONT", worker);
    }
    await("the ban on " + follower.name(), () -> site.denies(follower, TAGGED, address));
    long entriesAtBan = receiver.entryCount("bulk");
    receiver.awaitEndOfHold();
    return entriesAtBan < receiver.entryCount("bulk") * 3 / 4;
  }
}
