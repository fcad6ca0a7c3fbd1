package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.source.polled.PollSchedule;
import io.ssyncd.source.polled.SourceHealth;
import io.ssyncd.source.polled.WriteBack;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("xt-recent")
@Tag("short")
class RecentSourceTest extends RecentSourceFixture {
  @Test
  void replicatesIpv4AndIpv6Rows() {
    startWith(
        ParsedRecentRows.formatRow(A, 64, then, then + 250),
        ParsedRecentRows.formatRow(SIX, 63, then));

    assertThat(replicatedEntry(A).ttl()).isEqualTo(64);
    assertThat(replicatedEntry(A).stampMs(1) - replicatedEntry(A).stampMs(0))
        .isBetween(999L, 1001L);
    assertThat(replicatedEntry(SIX).key().isIpv6()).isTrue();
  }

  @Test
  void reportsWallClockTimestampsInsteadOfJiffies() {
    long before = System.currentTimeMillis();
    long aMinuteAgo = kernel.jiffies() - 250 * 60;
    long after = System.currentTimeMillis();
    startWith(ParsedRecentRows.formatRow(A, 64, aMinuteAgo));

    // Rounding to a tick and the calibration each cost up to one tick of 4 ms.
    assertThat(replicatedEntry(A).lastSeenMs() + 60_000).isBetween(before - 8, after + 8);
  }

  @Test
  void unchangedRowIsReportedOnce() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    awaitTwoPolls();

    assertThat(intake.acceptedMutations()).isEmpty();
  }

  @Test
  void detectsNewPacketsAfterTimestampRingBufferWrapsAround() {
    long[] ring = LongStream.range(then, then + 32).toArray();
    startWith(ParsedRecentRows.formatRingRow(A, 64, then + 31, 32, ring));

    long[] turned = LongStream.range(then + 32, then + 64).toArray();
    files.set("T", ParsedRecentRows.formatRingRow(A, 64, then + 63, 32, turned));

    await().until(() -> !intake.acceptedMutations().isEmpty());
    assertThat(replicatedEntry(A).lastSeenMs()).isBetween(0L, System.currentTimeMillis());
    assertThat(replicatedEntry(A).stamps()).isEqualTo(32);
    assertThat(intake.acceptedMutations()).hasSize(1).first().isInstanceOf(Mutation.Put.class);
  }

  @Test
  void warnsAboutAMissingTableUntilItReturns() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    files.set("U", ParsedRecentRows.formatRow(A, 64, then));
    files.drop("T");

    await()
        .untilAsserted(
            () ->
                assertThat(source.status().warnings())
                    .extracting("code")
                    .contains("table-missing"));
    assertThat(replicatedCount()).isEqualTo(2);
    assertThat(intake.restoreRequestCount()).isZero();

    files.set("T");
    await().until(() -> intake.restoreRequestCount() == 1);
    await()
        .untilAsserted(
            () ->
                assertThat(source.status().warnings())
                    .extracting("code")
                    .doesNotContain("table-missing"));
    assertThat(replicatedCount()).isEqualTo(2);
  }

  @Test
  void omitsMissingModuleWarningIfHostNeedsNoXtRecentTables() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    tables.takenInElsewhere(Scope.table("T")::equals);
    files.setModuleLoaded(false);
    await().until(() -> !source.status().connected());
    await().during(Duration.ofMillis(100)).until(() -> source.status().warnings(), List::isEmpty);

    tables.takenInElsewhere(table -> false);
    await().until(() -> hasWarning("xt-recent-missing"));
  }

  /**
   * Regression test: a follower's status showed xt_recent as unavailable although the module was
   * loaded.
   */
  @Test
  void statusShowsWhetherXtRecentIsLoadedBeforePollingStarts() {
    assertThat(source.status().connected()).isTrue();
    files.setModuleLoaded(false);
    assertThat(source.status().connected()).isFalse();
    assertThat(source.status().warnings()).isEmpty();
  }

  @Test
  void unreadableTableWarningClearsWhenTheTableIsRemoved() {
    files.set("U", ParsedRecentRows.formatRow(A, 64, then));
    files.makeUnreadable("U");
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    await().until(() -> hasWarning("table-unreadable"));

    files.drop("U");
    await().until(() -> !hasWarning("table-unreadable"));
    assertThat(replicatedCount()).isEqualTo(1);
  }

  @Test
  void clearsWarningsWhenPollingStops() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    files.drop("T");
    await().until(() -> hasWarning("table-missing"));

    source.stop();
    assertThat(source.status().warnings()).isEmpty();
  }

  private boolean hasWarning(String code) {
    return source.status().warnings().stream().anyMatch(w -> w.code().equals(code));
  }

  @Test
  void malformedRowIsCountedAndNotMistakenForADeletion() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    files.set("T", ParsedRecentRows.formatRow(A, 64, then), "src=10.0.0.2 ttl: 64 last_s");
    await().until(() -> source.status().malformed() > 3);

    assertThat(replicatedEntry(B)).isNotNull();
    assertThat(intake.acceptedMutations()).isEmpty();
  }

  /** Regression test: a malformed row was logged on every poll, twenty times per second. */
  @Test
  void malformedRowsAreLoggedAtMostOncePerMinute() {
    KernelTables quiet = new KernelTables(RecentConfig.defaults(), new FakeRecentTableFiles());
    long now = System.nanoTime();

    assertThat(quiet.tryAcquirePermitToLogMalformedRow(now)).isTrue();
    assertThat(quiet.tryAcquirePermitToLogMalformedRow(now + Duration.ofSeconds(59).toNanos()))
        .isFalse();
    assertThat(quiet.tryAcquirePermitToLogMalformedRow(now + Duration.ofSeconds(60).toNanos()))
        .isTrue();
  }

  @Test
  void initialScanDoesNotOverwriteNewerReplicatedEntries() {
    long now = System.currentTimeMillis();
    intake.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(A), 64, now - 1000)));
    intake.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(B), 64, now - 300_000)));
    intake.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(key(C), 64, now - 300_000)));
    files.set(
        "T", ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    source.start(intake);

    await().until(() -> !intake.acceptedMutations().isEmpty());
    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).hasSize(1);
    assertThat(replicatedEntry(A).lastSeenMs()).isEqualTo(now - 1000);
    assertThat(now - replicatedEntry(B).lastSeenMs()).isBetween(59_000L, 61_000L);
    assertThat(replicatedEntry(C)).as("missing in the kernel, kept in the cluster").isNotNull();
  }

  @Test
  void ignoresKernelRowsThatTheDaemonItselfWrote() {
    long now = System.currentTimeMillis();
    RecentEntry entry = new RecentEntry(key(A), 64, now - 5000, now - 4000);
    intake.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry));
    long written = kernel.jiffies();
    tables.table("T").written(RecentRow.of(A, 0, written), entry);
    files.set("T", ParsedRecentRows.formatRow(A, 0, written));
    source.start(intake);

    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).isEmpty();

    long later = kernel.jiffies() + 1;
    files.set("T", ParsedRecentRows.formatRow(A, 64, written, later));
    await().until(() -> !intake.acceptedMutations().isEmpty());
    assertThat(replicatedEntry(A).stamps())
        .as("the hits before the write, and the new one")
        .isEqualTo(3);
    assertThat(replicatedEntry(A).stampMs(0)).isEqualTo(now - 5000);
    assertThat(replicatedEntry(A).stampMs(1)).isEqualTo(now - 4000);
    assertThat(replicatedEntry(A).ttl()).isEqualTo(64);
  }

  @Test
  void doesNotMistakeRestoredRowsForClientTrafficAtStartup() {
    long now = System.currentTimeMillis();
    RecentEntry entry = new RecentEntry(key(A), 64, now - 5000);
    intake.applyAsIfCommittedByAnotherMember(new Mutation.Put(entry));
    files.set("T", ParsedRecentRows.formatRow(A, 0, kernel.jiffies()));
    source.start(intake);

    awaitTwoPolls();
    assertThat(intake.acceptedMutations()).isEmpty();
    assertThat(replicatedEntry(A)).isEqualTo(entry);
  }

  @Test
  void resyncRecoversChangesDroppedByAFullIngestQueue() {
    startWith(ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    intake.setQueueFull(true);
    files.set(
        "T",
        ParsedRecentRows.formatRow(A, 64, then, then + 9),
        ParsedRecentRows.formatRow(C, 64, then));
    long events = source.status().events();
    await().until(() -> source.status().events() > events);
    intake.setQueueFull(false);
    source.resync();

    await()
        .until(
            () ->
                replicatedEntry(C) != null
                    && replicatedEntry(A).stamps() == 2
                    && replicatedEntry(B) == null);
  }

  @Test
  void publishesNoChangesAfterPollingIsStopped() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    source.stop();
    files.set("T", ParsedRecentRows.formatRow(A, 64, then, then + 1));
    source.resync();

    assertThat(intake.acceptedMutations()).isEmpty();
  }

  @Test
  void dropsTimestampsAboveThePerEntryLimitAndWarns() {
    long[] stamps = LongStream.range(then, then + 5000).toArray();
    startWith(ParsedRecentRows.formatRow(A, 64, stamps));

    assertThat(replicatedEntry(A).stamps()).isEqualTo(RecentEntry.MAX_STAMPS);
    assertThat(replicatedEntry(A).lastSeenMs() - replicatedEntry(A).stampMs(0))
        .isBetween(16_370L, 16_390L);
    assertThat(source.status().warnings())
        .singleElement()
        .satisfies(w -> assertThat(w.code() + w.text()).matches("table-hits.*\\bT\\b.*4096.*"));

    files.set("T", ParsedRecentRows.formatRow(A, 64, then));
    await().until(() -> !hasWarning("table-hits"));
  }

  @Test
  void readsOnlyConfiguredTables() {
    RecentConfig config =
        RecentConfig.defaults()
            .withInterval(Duration.ofMillis(20))
            .withTables(List.of("_*_sessions", "T"))
            .withScratchTable("T");
    source = new RecentSource(new KernelTables(config, files, tables.clock()));
    files.set("T", ParsedRecentRows.formatRow(A, 64, then));
    files.set("_f_0x1_sessions", ParsedRecentRows.formatRow(A, 64, then));
    files.set("other", ParsedRecentRows.formatRow(A, 64, then));
    source.start(intake);

    await().until(() -> !intake.table().counts().isEmpty());
    await().until(() -> source.status().connected());
    assertThat(intake.table().counts().keySet()).containsExactly(Scope.table("_f_0x1_sessions"));
  }

  @Test
  void deletesEntriesThatNewClientsEvictedFromAFullKernelTable() {
    String[] old =
        IntStream.range(0, 100)
            .mapToObj(i -> ParsedRecentRows.formatRow(ParsedRecentRows.v4(10, 1, 0, i), 64, then))
            .toArray(String[]::new);
    String[] fresh =
        IntStream.range(0, 100)
            .mapToObj(
                i -> ParsedRecentRows.formatRow(ParsedRecentRows.v4(10, 2, 0, i), 64, then + 5))
            .toArray(String[]::new);
    startWith(old);
    files.set("T", fresh);

    await().until(() -> intake.acceptedMutations().size() == 200);
    assertThat(replicatedCount()).isEqualTo(100);
    assertThat(intake.restoreRequestCount()).isZero();
  }

  /**
   * Regression test: the only reader thread spent seconds on a table of 100,000 rows, which delayed
   * all other tables.
   */
  @Test
  void slowScanOfOneTableDoesNotDelayOtherTables() {
    files.set("LONG", ParsedRecentRows.formatRow(A, 64, then));
    startWith(ParsedRecentRows.formatRow(A, 64, then));
    files.makeReadEndless("LONG");
    await().until(() -> "LONG".equals(files.tableBeingRead()));

    files.set(
        "T", ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
    await().until(() -> replicatedEntry(B) != null);
    assertThat(files.tableBeingRead()).isEqualTo("LONG");

    files.makeReadEndless(null);
    files.set("LONG", ParsedRecentRows.formatRow(C, 64, then));
    await().until(() -> intake.table().get(new RecentKey("LONG", C.toBytes())) != null);
  }

  /**
   * The poll in progress may already have passed the new row's position, so another poll is needed.
   */
  @Test
  void pollsAgainIfAPollIsRequestedWhileOneIsRunning() throws Exception {
    RecentConfig config = tables.config().withInterval(Duration.ofMinutes(1));
    tables = new KernelTables(config, files, tables.clock());
    SourceHealth health = new SourceHealth();
    MissingConntrackEventsCheck silence =
        new MissingConntrackEventsCheck(
            () -> false, health, MissingConntrackEventsCheck.EVENTS_SYSCTL);
    RecentPoller poller = new RecentPoller(tables, intake, health, new WriteBack(), silence);
    files.set("T", ParsedRecentRows.formatRow(A, 64, then));
    Thread thread = new Thread(poller);
    thread.start();
    try {
      // Trigger polls until the schedule has enough samples to use the configured interval.
      await()
          .until(
              () ->
                  requestScanUnlessDone(
                      poller, scanCountOf(tables.table("T")) > PollSchedule.LOOKS_WEIGHED));
      files.makeReadEndless("T");
      await().until(() -> requestScanUnlessDone(poller, "T".equals(files.tableBeingRead())));
      files.set(
          "T", ParsedRecentRows.formatRow(A, 64, then), ParsedRecentRows.formatRow(B, 64, then));
      int pieces = files.chunksDelivered();
      poller.requestEarlyScan();
      await().until(() -> files.chunksDelivered() > pieces + 30);
      assertThat(replicatedEntry(B)).isNull();
      files.makeReadEndless(null);

      await().until(() -> replicatedEntry(B) != null);
    } finally {
      files.makeReadEndless(null);
      poller.stop();
      thread.join();
    }
  }

  private static boolean requestScanUnlessDone(RecentPoller poller, boolean enough) {
    if (!enough) {
      poller.requestEarlyScan();
    }
    return enough;
  }

  @Test
  void metricsShowPollCostAndInterval() {
    startWith(ParsedRecentRows.formatRow(A, 64, then));

    await().until(() -> metric("recent_looks") > 1);
    await().until(() -> metric("recent_look_seconds") > 0);
    assertThat(metric("recent_pause_seconds")).isPositive();
  }

  private double metric(String name) {
    return source.figures().stream()
        .filter(each -> each.name().equals(name))
        .findFirst()
        .orElseThrow()
        .value();
  }
}
