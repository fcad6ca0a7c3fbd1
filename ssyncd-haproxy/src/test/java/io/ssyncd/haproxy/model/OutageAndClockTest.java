package io.ssyncd.haproxy.model;

import static io.ssyncd.node.simulation.ScriptedSite.ALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.internal.PurgeReport;
import io.ssyncd.node.simulation.ScriptedSite;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Scripts the outages and clock errors that the random histories rarely reach. */
@Tag("haproxy")
class OutageAndClockTest {
  private static final long SEED = Long.getLong("ssyncd.seed", 2);

  @TempDir Path directory;
  private HaproxyProxies proxies;
  private ScriptedSite site;

  /** The server that each client must keep. */
  private final Map<String, String> expected = new TreeMap<>();

  private void boot(boolean activeActive) {
    boot(activeActive, HaproxyProxies.EXPIRE);
  }

  private void boot(boolean activeActive, Duration expire) {
    proxies = new HaproxyProxies(activeActive, expire);
    site = new ScriptedSite(SEED, proxies, directory);
    visit(site.leader(), "established");
    runSeconds(8);
  }

  @AfterEach
  void close() {
    site.close();
  }

  private void runSeconds(int seconds) {
    site.runFor(Duration.ofSeconds(seconds));
  }

  private void visit(int host, String client) {
    expected.put(client, proxies.haproxy(host).visit(client));
  }

  private void assertAllProxiesHaveTheClients() {
    for (int host : ALL) {
      assertThat(proxies.haproxy(host).assignments()).as(site::describe).isEqualTo(expected);
    }
  }

  private void ban(int host, String client) {
    proxies.haproxy(host).command("set table shop key " + client + " data.gpt0 1");
  }

  private void assertBannedEverywhere(String client) {
    assertThat(ALL).as(site::describe).allMatch(host -> proxies.haproxy(host).tagOf(client) == 1);
  }

  private void purge() throws Exception {
    site.purgeAllRecords(site.leader());
    expected.clear();
    runSeconds(2);
  }

  /** Starts a daemon that has missed a purge, and then bans the purged client again. */
  private void assertThatOnlyThePurgedEntryEnds(int away) {
    visit(away, "new");
    site.startDaemon(away);
    runSeconds(10);
    assertAllProxiesHaveTheClients();

    visit(away, "established");
    ban(away, "established");
    runSeconds(5);
    assertAllProxiesHaveTheClients();
    assertBannedEverywhere("established");
  }

  private long lastUseOfOldestRecordMs() {
    return site.committed().records(HaproxyProxies.TABLE).stream()
        .mapToLong(SessionRecord::usedMs)
        .min()
        .orElseThrow();
  }

  @Test
  void standbyThatCatchesUpFromASnapshotKeepsItsNewEntryButNoDeletedOne() throws IOException {
    boot(/* activeActive= */ false);
    int standby = (site.leader() + 1) % ALL.size();
    proxies.haproxy(site.leader()).visit("deleted");
    runSeconds(5);
    site.killDaemon(standby);
    visit(standby, "new");
    proxies.haproxy(site.leader()).command("clear table shop key deleted");
    visit(site.leader(), "missed");
    runSeconds(5);
    site.compactLeadersLog();

    site.startDaemon(standby);
    runSeconds(10);

    assertAllProxiesHaveTheClients();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void memberThatMissedAPurgeLearnsOfItFromASnapshot(boolean activeActive) throws Exception {
    boot(activeActive);
    int away = (site.leader() + 1) % ALL.size();
    site.killDaemon(away);
    site.purgeAllRecords(site.leader());
    expected.clear();
    visit(site.leader(), "missed");
    runSeconds(5);
    // This use follows the purge, so only the tombstone identifies the entry as purged.
    proxies.haproxy(away).visit("established");
    site.compactLeadersLog();

    site.startDaemon(away);
    runSeconds(10);

    assertAllProxiesHaveTheClients();
    assertThat(site.committed().tombstoneCount()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void purgeByAgeFindsAnEntryWithoutARecord(boolean activeActive) throws Exception {
    boot(activeActive);
    int follower = (site.leader() + 1) % ALL.size();
    // The entries reach the cluster neither as proposals nor as direct messages.
    List<MemberRequest> paths = List.of(MemberRequest.PROPOSE_RECORDS, MemberRequest.CALL_ENDPOINT);
    paths.forEach(path -> site.setLosesRequests(follower, path, true));
    long firstUseMs = lastUseOfOldestRecordMs();
    proxies.haproxy(follower).visit("old");
    runSeconds(20);
    visit(follower, "recent");
    runSeconds(1);
    assertThat(site.committed().records(HaproxyProxies.TABLE)).hasSize(1);

    site.purge(site.leader(), record -> record.usedMs() < firstUseMs + 18_000);

    expected.remove("established");
    paths.forEach(path -> site.setLosesRequests(follower, path, false));
    runSeconds(15);
    assertAllProxiesHaveTheClients();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyRestoredSessionsNeedADeletionAtTheirExpiry(boolean activeActive) {
    boot(activeActive, Duration.ofMinutes(1));
    int restarted = (site.leader() + 1) % ALL.size();
    int other = (site.leader() + 2) % ALL.size();
    visit(site.leader(), "returning");
    runSeconds(30);
    proxies.haproxy(restarted).start();
    runSeconds(10);
    visit(site.leader(), "returning");
    runSeconds(5);
    assertAllProxiesHaveTheClients();

    runSeconds(12);
    expected.remove("established");
    assertAllProxiesHaveTheClients();

    runSeconds(50);
    expected.clear();
    assertAllProxiesHaveTheClients();
    assertThat(proxies.haproxy(restarted).lookupCount()).isOne();
    assertThat(proxies.haproxy(other).lookupCount()).isZero();
  }

  @Test
  void purgeThatCannotSearchABalancerRemovesTheRecordsAndIsIncomplete() throws Exception {
    boot(/* activeActive= */ true);
    site.setLosesRequests(site.leader(), MemberRequest.LIST_LOCAL_ENTRIES, true);

    PurgeReport report = site.purgeAllRecords(site.leader());

    assertThat(report.unsearched()).isNotEmpty();
    assertThat(report.complete()).isFalse();
    expected.clear();
    assertAllProxiesHaveTheClients();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void purgeHoldsAfterAllClocksAreSetBack(boolean activeActive) throws Exception {
    boot(activeActive);
    int away = (site.leader() + 1) % ALL.size();
    ALL.forEach(host -> site.stepClock(host, Duration.ofHours(1)));
    runSeconds(15);
    ban(away, "established");
    runSeconds(2);
    site.killDaemon(away);
    purge();
    ALL.forEach(host -> site.stepClock(host, Duration.ofHours(-1)));
    runSeconds(15);

    assertThatOnlyThePurgedEntryEnds(away);
  }

  @ParameterizedTest
  @CsvSource({"false, 1", "false, -1", "true, 1", "true, -1"})
  void purgeReachesAStoppedDaemonWhoseClockWasWrong(boolean activeActive, int hours)
      throws Exception {
    boot(activeActive);
    int away = (site.leader() + 1) % ALL.size();
    site.stepClock(away, Duration.ofHours(hours));
    runSeconds(15);
    ban(away, "established");
    runSeconds(2);
    site.killDaemon(away);
    purge();
    site.stepClock(away, Duration.ofHours(-hours));

    assertThatOnlyThePurgedEntryEnds(away);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void purgeWithoutExpireErasesAnEntryThatChangedDuringAnOutage(boolean activeActive)
      throws Exception {
    boot(activeActive, /* expire= */ Duration.ZERO);
    int away = (site.leader() + 1) % ALL.size();
    site.killDaemon(away);
    ban(away, "established");
    purge();

    assertThatOnlyThePurgedEntryEnds(away);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void clearWithoutExpireSparesTheEntriesOfALaterOutage(boolean activeActive) {
    boot(activeActive, /* expire= */ Duration.ZERO);
    int away = (site.leader() + 1) % ALL.size();
    site.clear(site.leader(), HaproxyProxies.TABLE);
    expected.clear();
    runSeconds(5);
    assertAllProxiesHaveTheClients();

    site.killDaemon(away);
    visit(away, "new");
    ban(away, "new");
    site.startDaemon(away);
    runSeconds(10);

    assertAllProxiesHaveTheClients();
    assertBannedEverywhere("new");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void clearWithoutExpireReachesAStoppedDaemon(boolean activeActive) {
    boot(activeActive, /* expire= */ Duration.ZERO);
    int away = (site.leader() + 1) % ALL.size();
    site.killDaemon(away);
    site.clear(site.leader(), HaproxyProxies.TABLE);
    expected.clear();
    runSeconds(2);

    site.startDaemon(away);
    runSeconds(10);

    assertAllProxiesHaveTheClients();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void haproxyThatRestartsWithoutAQuorumGetsItsUncommittedEntriesBack(boolean activeActive) {
    boot(activeActive);
    int lone = site.leader();
    ALL.stream().filter(host -> host != lone).forEach(site::killDaemon);
    runSeconds(10);
    visit(lone, "new");
    ban(lone, "established");
    runSeconds(1);

    proxies.haproxy(lone).start();
    runSeconds(3);

    assertThat(site.committed().records(HaproxyProxies.TABLE)).hasSize(1);
    assertThat(proxies.haproxy(lone).assignments()).as(site::describe).isEqualTo(expected);
    assertThat(proxies.haproxy(lone).tagOf("established")).isOne();

    ALL.stream().filter(host -> host != lone).forEach(site::startDaemon);
    runSeconds(10);
    assertAllProxiesHaveTheClients();
    assertBannedEverywhere("established");
  }

  @Test
  void activeActiveDaemonThatStartsMinutesLateReturnsTheClientsToTheirServers() {
    boot(/* activeActive= */ true);
    int late = (site.leader() + 1) % ALL.size();
    IntStream.range(0, 20).forEach(number -> visit(site.leader(), "old" + number));
    runSeconds(2);
    site.killDaemon(late);
    proxies.haproxy(late).start();
    runSeconds(200);
    expected.keySet().forEach(proxies.haproxy(late)::visit);
    assertThat(proxies.haproxy(late).assignments()).isNotEqualTo(expected);
    visit(late, "new");

    site.startDaemon(late);
    runSeconds(10);

    assertAllProxiesHaveTheClients();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void clientsThatAreNewDuringABootKeepTheirServersWhicheverHostLeads(boolean activeActive) {
    boot(activeActive);
    ALL.forEach(site::reboot);

    for (int round = 0; round < 20; round++) {
      for (int host : ALL) {
        visit(host, "new" + host + "-" + round);
      }
      site.runFor(Duration.ofMillis(400));
    }
    runSeconds(10);

    assertAllProxiesHaveTheClients();
    assertThat(site.committed().records(HaproxyProxies.TABLE)).hasSameSizeAs(expected.keySet());
  }

  @Test
  void entriesThatAreForwardedAfterAStepDoNotExpire() {
    boot(/* activeActive= */ false);
    int standby = (site.leader() + 1) % ALL.size();
    site.setStrayVip(standby, true);
    long usedMs = lastUseOfOldestRecordMs();
    ALL.forEach(host -> site.stepClock(host, Duration.ofHours(1)));
    runSeconds(9);

    for (int client = 0; client < 250; client++) {
      visit(standby, "new" + client);
      site.runFor(Duration.ofMillis(20));
    }
    runSeconds(10);

    assertAllProxiesHaveTheClients();
    assertThat(lastUseOfOldestRecordMs()).isEqualTo(usedMs);
  }

  @ParameterizedTest
  @CsvSource({"false, 3600", "false, 15", "false, -3600", "true, 3600", "true, -3600"})
  void stepOfAllClocksRevertsNoChangeOfAStandby(boolean activeActive, int seconds) {
    boot(activeActive);
    int standby = (site.leader() + 1) % ALL.size();
    List<String> clients = IntStream.range(0, 250).mapToObj(number -> "old" + number).toList();
    clients.forEach(client -> visit(site.leader(), client));
    runSeconds(2);
    site.setStrayVip(standby, true);
    ALL.forEach(host -> site.stepClock(host, Duration.ofSeconds(seconds)));
    runSeconds(9);

    for (String client : clients) {
      proxies.haproxy(standby).command("set table shop key " + client + " data.gpt0 1");
      site.runFor(Duration.ofMillis(20));
    }
    runSeconds(10);

    assertAllProxiesHaveTheClients();
    for (int host : ALL) {
      assertThat(clients).filteredOn(client -> proxies.haproxy(host).tagOf(client) != 1).isEmpty();
    }
  }

  private void stepAllClocksWithoutAChangeOfAnyRecord(boolean activeActive, int seconds) {
    boot(activeActive);
    IntStream.range(0, 900).forEach(number -> visit(site.leader(), "old" + number));
    runSeconds(2);
    List<SessionRecord> before = List.copyOf(site.committed().records(HaproxyProxies.TABLE));
    ALL.forEach(host -> site.stepClock(host, Duration.ofSeconds(seconds)));
    runSeconds(15);
    assertThat(before).allMatch(record -> record.equals(site.committed().get(record.key())));
  }

  @ParameterizedTest
  @CsvSource({
    "false, 3600, true", "false, -3600, true", "true, 3600, true", "true, -3600, true",
    "false, 3600, false", "false, -3600, false", "true, 3600, false", "true, -3600, false",
  })
  void crashesAfterAStepOfAllClocksLoseNoEntry(
      boolean activeActive, int seconds, boolean leaderDies) {
    stepAllClocksWithoutAChangeOfAnyRecord(activeActive, seconds);
    int leader = site.leader();

    if (leaderDies) {
      site.killDaemon(leader);
    }
    // An HAProxy that still had the entries would replicate them again.
    for (int host : ALL) {
      proxies.haproxy(host).kill();
      proxies.haproxy(host).start();
    }
    runSeconds(20);
    if (leaderDies) {
      site.startDaemon(leader);
      runSeconds(20);
    }

    assertAllProxiesHaveTheClients();
    long oldestMs = lastUseOfOldestRecordMs();
    assertThat(site.committed().records(HaproxyProxies.TABLE))
        .hasSameSizeAs(expected.keySet())
        .allMatch(record -> record.usedMs() - oldestMs < 60_000);
  }

  @ParameterizedTest
  @CsvSource({"false, 60", "false, -60", "true, 60", "true, -60"})
  void entriesIgnoreAStepOfAllClocksWhileAllDaemonsAreDown(boolean activeActive, int minutes) {
    boot(activeActive);
    long usedMs = lastUseOfOldestRecordMs();
    ALL.forEach(host -> visit(site.leader(), "banned" + host));
    runSeconds(2);
    ALL.forEach(site::killDaemon);
    ALL.forEach(host -> site.stepClock(host, Duration.ofMinutes(minutes)));
    runSeconds(5);
    for (int host : ALL) {
      proxies.haproxy(host).command("set table shop key banned" + host + " data.gpt0 1");
      visit(host, "new" + host);
    }
    runSeconds(5);

    site.startDaemon(0);
    site.startDaemon(1);
    runSeconds(10);
    site.startDaemon(2);
    runSeconds(20);

    assertAllProxiesHaveTheClients();
    for (int host : ALL) {
      assertThat(ALL)
          .as(site::describe)
          .allMatch(origin -> proxies.haproxy(host).tagOf("banned" + origin) == 1);
    }
    assertThat(lastUseOfOldestRecordMs()).isEqualTo(usedMs);
  }

  /** The rebooted host has no saved clock with which to contradict the outdated one. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void timeThatWasSavedBeforeAStepChangesNoRecord(int outdated) {
    boot(/* activeActive= */ false);
    site.killDaemon(outdated);
    ALL.forEach(host -> site.stepClock(host, Duration.ofHours(-1)));
    runSeconds(25);
    long usedMs = lastUseOfOldestRecordMs();
    site.killDaemon(2);

    site.reboot(1 - outdated);
    site.startDaemon(outdated);
    runSeconds(25);

    assertThat(lastUseOfOldestRecordMs() - usedMs).as(site::describe).isBetween(-1000L, 1000L);
  }

  @ParameterizedTest
  @CsvSource({"false, 50", "false, -50", "true, 50", "true, -50"})
  void differenceOfMillisecondsAtAHandoverRevertsNoChange(boolean activeActive, int millis)
      throws IOException {
    boot(activeActive);
    int leader = site.leader();
    List<Integer> others = ALL.stream().filter(host -> host != leader).toList();
    List<String> clients = IntStream.range(0, 250).mapToObj(number -> "old" + number).toList();
    clients.forEach(client -> visit(leader, client));
    others.forEach(host -> site.stepClock(host, Duration.ofMillis(millis)));
    runSeconds(5);
    others.forEach(host -> site.setStrayVip(host, true));
    site.enterMaintenanceMode(leader);

    for (int i = 0; i < clients.size(); i++) {
      proxies
          .haproxy(others.get(i % 2))
          .command("set table shop key " + clients.get(i) + " data.gpt0 1");
      site.runFor(Duration.ofMillis(2));
    }
    assertThat(site.leader()).isNotEqualTo(leader);
    runSeconds(10);

    for (int host : others) {
      assertThat(clients).filteredOn(client -> proxies.haproxy(host).tagOf(client) != 1).isEmpty();
    }
  }

  /** Either of the first two daemons can have the wrong clock, so it leads in one of the cases. */
  @ParameterizedTest
  @CsvSource({
    "false, 0, 60, false", "false, 1, 60, false", "false, 0, -60, false", "false, 1, -60, false",
    "true, 0, 60, false", "true, 1, 60, false", "true, 0, -60, false", "true, 1, -60, false",
    "false, 0, 60, true", "false, 1, 60, true", "false, 0, -60, true", "false, 1, -60, true",
    "true, 0, 60, true", "true, 1, 60, true", "true, 0, -60, true", "true, 1, -60, true",
  })
  void oneWrongClockDoesNoHarmWhenAllDaemonsStart(
      boolean activeActive, int wrong, int minutes, boolean reboots) {
    boot(activeActive);
    long usedMs = lastUseOfOldestRecordMs();
    List<Integer> running = ALL.stream().filter(host -> !reboots || host != wrong).toList();
    running.forEach(host -> visit(site.leader(), "banned" + host));
    runSeconds(2);
    ALL.forEach(site::killDaemon);
    site.stepClock(wrong, Duration.ofMinutes(minutes));
    runSeconds(5);
    for (int host : running) {
      proxies.haproxy(host).command("set table shop key banned" + host + " data.gpt0 1");
      visit(host, "new" + host);
    }
    runSeconds(5);

    if (reboots) {
      site.reboot(wrong);
    }
    site.startDaemon(0);
    site.startDaemon(1);
    runSeconds(10);
    assertThat(site.faults(0)).contains("clock-offset");
    site.startDaemon(2);
    runSeconds(20);

    assertAllProxiesHaveTheClients();
    for (int host : ALL) {
      assertThat(running)
          .as(site::describe)
          .allMatch(origin -> proxies.haproxy(host).tagOf("banned" + origin) == 1);
    }
    assertThat(lastUseOfOldestRecordMs() - usedMs).isBetween(-1000L, 1000L);
  }

  /** The daemon catches up with the log a second before it learns the cluster time. */
  @ParameterizedTest
  @CsvSource({"false, 1", "false, -1", "true, 1", "true, -1"})
  void wrongClockAtOneHostsBootReplacesNoEntry(boolean activeActive, int hours) {
    boot(activeActive);
    int wrong = (site.leader() + 1) % ALL.size();
    List<String> clients = IntStream.range(0, 20).mapToObj(number -> "old" + number).toList();
    clients.forEach(client -> visit(site.leader(), client));
    proxies.haproxy(site.leader()).command("set table shop key old0 data.gpt0 1");
    runSeconds(2);

    site.setMissesStatusMessages(wrong, true);
    site.setMissesClusterTime(wrong, true);
    site.setStrayVip(wrong, true);
    site.stepClock(wrong, Duration.ofHours(hours));
    site.reboot(wrong);
    visit(wrong, "new");
    site.startDaemon(wrong);
    for (int round = 0; round < 10; round++) {
      clients.forEach(proxies.haproxy(wrong)::visit);
      site.runFor(Duration.ofMillis(100));
    }
    site.setMissesStatusMessages(wrong, false);
    site.setMissesClusterTime(wrong, false);
    runSeconds(15);

    assertAllProxiesHaveTheClients();
    assertThat(ALL).allMatch(host -> proxies.haproxy(host).tagOf("old0") == 1);
    long firstUseMs = lastUseOfOldestRecordMs();
    assertThat(site.committed().records(HaproxyProxies.TABLE))
        .allMatch(record -> record.usedMs() - firstUseMs < 60_000);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void memberThatReceivesNoStatusMessageStillReplicates(boolean activeActive) {
    boot(activeActive);
    int standby = (site.leader() + 1) % ALL.size();
    site.setMissesStatusMessages(standby, true);
    site.setStrayVip(standby, true);
    site.reboot(standby);
    site.startDaemon(standby);
    visit(standby, "new");

    runSeconds(8);

    assertAllProxiesHaveTheClients();
  }

  @Test
  void lossOfTheLeaderEndsTheWaitForTheClusterTime() {
    boot(/* activeActive= */ true);
    int starting = (site.leader() + 1) % ALL.size();
    site.setMissesClusterTime(starting, true);
    site.reboot(starting);
    site.startDaemon(starting);
    site.runFor(Duration.ofMillis(500));
    assertThat(proxies.haproxy(starting).assignments()).isEmpty();

    ALL.stream().filter(host -> host != starting).forEach(site::killDaemon);
    // The member must notice the loss of the quorum, and then waits for one election.
    runSeconds(5);

    assertThat(proxies.haproxy(starting).assignments()).as(site::describe).isEqualTo(expected);
  }

  /** Only the log tells the first two hosts which clock is right. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void slowClockAtABootLeavesNoEntryInTheFuture(int wrong) {
    boot(/* activeActive= */ true);
    long usedMs = lastUseOfOldestRecordMs();
    ALL.forEach(site::killDaemon);
    site.stepClock(wrong, Duration.ofHours(-1));
    site.reboot(0);
    site.reboot(1);
    runSeconds(10);
    assertThat(site.faults(0)).contains("clock-offset");
    site.reboot(2);
    runSeconds(10);
    site.stepClock(wrong, Duration.ofHours(1));
    runSeconds(25);

    assertAllProxiesHaveTheClients();
    assertThat(lastUseOfOldestRecordMs()).isEqualTo(usedMs);
  }
}
