package io.ssyncd.source.pair;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.HostRecords;
import io.ssyncd.node.internal.HostClock;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.RecentEntry;
import io.ssyncd.session.RecentKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pound.FarmConfig;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LegacyFrameImporterTest {
  private static final long T0 = 1_795_230_000_000L;
  private static final int HZ = 250;

  @TempDir Path dir;
  private final AtomicLong now = new AtomicLong(T0);
  private final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private @Nullable FarmConfig config;
  private boolean knowsLabels;
  private LegacyFrameImporter importer;

  @BeforeEach
  void createImporter() {
    ImportOptions options =
        ImportOptions.of(farm -> Optional.ofNullable(config))
            .withDeleteHold(Duration.ofSeconds(60))
            .withPlaces(new Labels());
    importer = new LegacyFrameImporter(cluster, () -> false, options, HostClock.steady(now::get));
    importer.onConnected();
  }

  private static HttpSession session(int service, String key, long atMs) {
    return new HttpSession(
        new HttpKey("f1", 0, service, Bytes.utf8(key)), 1, Bytes.utf8("10.0.0.1"), atMs);
  }

  private void receiveSession(int service, String key, long atMs) throws ImportOverException {
    importer.onFrame(new PairFrame.Session(session(service, key, atMs), true), false);
  }

  private void receiveDeletion(int service, String key) throws ImportOverException {
    importer.onFrame(new PairFrame.SessionGone(session(service, key, 0).key()), true);
  }

  private int sessions() {
    return cluster.table().count(Kind.HTTP);
  }

  private ImportReport.Counts http() {
    return importer.counts().get(Kind.HTTP);
  }

  private ImportReport.Counts recent() {
    return importer.counts().get(Kind.RECENT);
  }

  private void advanceTime(Duration time) throws ImportOverException {
    now.addAndGet(time.toMillis());
    importer.applyDueDeletions();
  }

  /** Translates positional IDs to labels (stable IDs) for service 0 only. */
  private final class Labels implements HostRecords {
    @Override
    public Optional<SessionKey> kept(SessionKey here) {
      return knowsLabels && here instanceof HttpKey key && key.service() == 0
          ? Optional.of(new HttpKey(key.farm(), 0x8000_0050L, 0xaaaa_aaaaL, key.key()))
          : Optional.empty();
    }

    @Override
    public Optional<SessionRecord> kept(SessionRecord here) {
      HttpSession localSession = (HttpSession) here;
      return kept(localSession.key())
          .map(
              key ->
                  new HttpSession(
                      (HttpKey) key,
                      0xbbbb_0000L + localSession.backend(),
                      localSession.address(),
                      localSession.lastAccessMs()));
    }
  }

  /**
   * Regression test: deletions missed sessions stored under labels (stable IDs), and refreshes of
   * those sessions were not throttled.
   */
  @Test
  void usesStableServiceIdsExceptForSessionsStoredByPosition() throws Exception {
    config = farm(2, 1);
    receiveSession(0, "before", T0);
    knowsLabels = true;
    receiveSession(0, "a", T0);
    receiveSession(0, "b", T0);
    receiveSession(1, "unknown", T0);
    assertThat(cluster.table().records(Scope.farm("f1")))
        .map(record -> (HttpSession) record)
        .map(session -> session.key().service() + " " + session.backend())
        .containsExactlyInAnyOrder("0 1", "2863311530 3149594625", "2863311530 3149594625", "1 1");

    cluster.clearAcceptedMutations();
    receiveSession(0, "a", T0);
    receiveSession(0, "a", T0 + 1);
    assertThat(cluster.acceptedMutations()).isEmpty();
    assertThat(http().unchanged()).isEqualTo(1);
    assertThat(http().thinned()).isEqualTo(1);

    receiveDeletion(0, "a");
    receiveDeletion(0, "before");
    advanceTime(Duration.ofSeconds(61));
    assertThat(http().removed()).isEqualTo(2);
    assertThat(sessions()).isEqualTo(2);

    now.addAndGet(Duration.ofSeconds(302).toMillis());
    receiveDeletion(0, "b");
    assertThat(sessions()).as("its time was over").isEqualTo(1);
  }

  @Test
  void keepsSessionsWhenLegacyMasterClearsTheirFarm() throws Exception {
    for (int i = 0; i < 10; i++) {
      receiveSession(0, "k" + i, T0);
    }
    importer.onFrame(new PairFrame.FarmCleared("f1"), true);
    assertThat(sessions()).isEqualTo(10);
    assertThat(importer.receivedClearFrameCount()).isEqualTo(1);
  }

  @Test
  void receivingSessionAgainCancelsItsPendingDeletion() throws Exception {
    receiveSession(0, "a", T0);
    receiveSession(0, "b", T0);
    receiveSession(0, "c", T0);
    receiveDeletion(0, "a");
    receiveDeletion(0, "b");
    assertThat(http().held()).isEqualTo(2);
    advanceTime(Duration.ofSeconds(30));
    assertThat(sessions()).isEqualTo(3);
    receiveSession(0, "b", T0 + 30_000);
    advanceTime(Duration.ofSeconds(31));
    assertThat(sessions()).isEqualTo(2);
    assertThat(http().removed()).isEqualTo(1);
    assertThat(http().kept()).isEqualTo(1);
    assertThat(importer.importedKeys().keyCountsPerFarmOrTable())
        .containsEntry(Scope.farm("f1"), 2);
  }

  @Test
  void keepsSessionsWhenLegacyMasterEmptiesAService() throws Exception {
    for (int i = 0; i < 5; i++) {
      receiveSession(0, "k" + i, T0);
      receiveSession(1, "k" + i, T0);
    }
    for (int i = 0; i < 5; i++) {
      receiveDeletion(1, "k" + i);
    }
    advanceTime(Duration.ofSeconds(61));
    assertThat(sessions()).isEqualTo(10);
    assertThat(http().kept()).isEqualTo(5);
  }

  @Test
  void pendingDeletionsAreDiscardedOnDisconnect() throws Exception {
    receiveSession(0, "a", T0);
    receiveSession(0, "b", T0);
    receiveDeletion(0, "a");
    importer.onDisconnected();
    advanceTime(Duration.ofMinutes(2));
    assertThat(sessions()).isEqualTo(2);
    assertThat(http().kept()).isEqualTo(1);
  }

  @Test
  void deletionOfAnExpiredSessionIsAppliedImmediately() throws Exception {
    config = farm(1, 1);
    receiveSession(0, "a", T0);
    receiveSession(0, "b", T0);
    now.addAndGet(Duration.ofSeconds(302).toMillis());
    receiveDeletion(0, "a");
    assertThat(sessions()).isEqualTo(1);
  }

  @Test
  void sessionResentAfterReconnectCountsAsImportedOnlyOnce() throws Exception {
    receiveSession(0, "a", T0);
    receiveSession(0, "b", T0);
    importer.onDisconnected();
    importer.onConnected();
    receiveSession(0, "a", T0);
    assertThat(importer.importedKeys().keyCountsPerFarmOrTable())
        .containsEntry(Scope.farm("f1"), 2);
    assertThat(importer.importedKeys().countKeysLastSeenBeforeConnection(2)).isEqualTo(1);
    assertThat(http().added()).isEqualTo(2);
    assertThat(http().unchanged()).isEqualTo(1);
  }

  @Test
  void updatesReplicatedSessionOnlyIfImportedOneIsMuchNewer() throws Exception {
    config = farm(1, 1);
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(session(0, "a", T0 + 5_000)));
    receiveSession(0, "a", T0);
    assertThat(http().older()).isEqualTo(1);
    receiveSession(0, "a", T0 + 6_000);
    assertThat(http().thinned()).isEqualTo(1);
    receiveSession(0, "a", T0 + 21_000);
    assertThat(http().added()).isZero();
    assertThat(http().updated()).isEqualTo(1);
    assertThat(cluster.table().get(session(0, "a", 0).key()))
        .isEqualTo(session(0, "a", T0 + 21_000));
  }

  @Test
  @Tag("legacy")
  void rejectsSessionWithAmbiguousServiceOrBackendId() throws Exception {
    config = farm(300, 1);
    receiveSession(44, "a", T0);
    assertThat(sessions()).isZero();
    assertThat(http().refused()).containsEntry("ambiguous-id", 1L);
    config = farm(2, 300);
    createImporter();
    receiveSession(1, "a", T0);
    assertThat(http().refused()).containsEntry("ambiguous-id", 1L);
    config = farm(256, 256);
    createImporter();
    receiveSession(44, "a", T0);
    assertThat(sessions()).isEqualTo(1);
  }

  @Test
  void skipsExpiredSessions() throws Exception {
    config = farm(1, 1);
    receiveSession(0, "a", T0 - 302_000);
    assertThat(sessions()).isZero();
    assertThat(http().expired()).isEqualTo(1);
  }

  private FarmConfig farm(int services, int backends) throws Exception {
    StringBuilder text = new StringBuilder("Name f1\nListenHTTP\n Address 127.0.0.1\n Port 80\n");
    for (int s = 0; s < services; s++) {
      text.append(" Service \"s").append(s).append("\"\n");
      for (int b = 0; b < backends; b++) {
        text.append("  BackEnd\n   Address 10.0.0.1\n   Port ").append(1 + b).append("\n  End\n");
      }
      text.append("  Session\n   Type COOKIE\n   ID \"a\"\n   TTL 300\n  End\n End\n");
    }
    Path file = Files.writeString(dir.resolve("f1.cfg"), text.append("End\n"));
    return FarmConfig.read(file, "f1");
  }

  private static RecentKey client(int last) {
    return new RecentKey("T1", Bytes.of((byte) 10, (byte) 0, (byte) 0, (byte) last));
  }

  private long age(int last) {
    return now.get() - ((RecentEntry) cluster.table().get(client(last))).lastSeenMs();
  }

  @Test
  void firstLiveUpdateCorrectsAgesOfImportedEntries() throws Exception {
    long counter = (1L << 32) + 1_000_000;
    importer.onFrame(new PairFrame.Entry(client(1), 64, 1, counter), false);
    importer.onFrame(new PairFrame.Entry(client(2), 64, 1, counter - 10 * HZ), false);
    assertThat(cluster.table().count(Kind.RECENT)).isZero();
    importer.replicatePendingXtRecentEntries();
    assertThat(age(1)).isZero();
    assertThat(age(2)).isEqualTo(10_000);
    assertThat(importer.timestampConversionReport().anchored()).isFalse();
    // A new client arrives 5 s later. Its timestamp shows that the newest entry of the initial dump
    // was already 40 s old.
    advanceTime(Duration.ofSeconds(5));
    importer.onFrame(new PairFrame.Entry(client(3), 64, 1, counter + 45 * HZ), true);
    assertThat(age(3)).isZero();
    importer.replicatePendingXtRecentEntries();
    assertThat(age(1)).isEqualTo(45_000);
    assertThat(age(2)).isEqualTo(55_000);
    assertThat(importer.timestampConversionReport().anchored()).isTrue();
    assertThat(recent().added()).isEqualTo(3);
    assertThat(recent().frames()).isEqualTo(3);
    importer.replicatePendingXtRecentEntries();
    assertThat(cluster.acceptedMutations()).hasSize(5);
  }

  @Test
  void entryAgesStayCorrectAfterLegacyMasterReboots() throws Exception {
    long counter = (1L << 32) + 900L * 1_000_000;
    importer.onFrame(new PairFrame.Entry(client(1), 64, 1, counter), false);
    importer.onFrame(new PairFrame.Entry(client(2), 64, 1, counter - 10 * HZ), false);
    importer.onDumpComplete();
    importer.onDisconnected();
    advanceTime(Duration.ofMinutes(5));
    importer.onConnected();
    long restarted = (1L << 32) + 10_000;
    importer.onFrame(new PairFrame.Entry(client(2), 64, 1, restarted), false);
    importer.onDumpComplete();
    assertThat(age(2)).isZero();
    assertThat(age(1)).isEqualTo(300_000);
  }

  @Test
  void measuresTheJiffiesRateFromLiveUpdates() throws Exception {
    for (int second = 0; second <= 40; second += 5) {
      importer.onFrame(new PairFrame.Entry(client(1), 64, 1, 1_000_000 + 1000L * second), true);
      advanceTime(Duration.ofSeconds(5));
    }
    assertThat(importer.timestampConversionReport().measured()).hasValue(1000);
    assertThat(importer.timestampConversionReport().jiffiesPerSecond()).isEqualTo(250);
  }

  @Test
  void flushOnTheLegacyMasterDeletesNoEntries() throws Exception {
    for (int i = 1; i <= 4; i++) {
      importer.onFrame(new PairFrame.Entry(client(i), 64, 1, 1_000_000 + i), false);
    }
    for (int i = 1; i <= 4; i++) {
      importer.onFrame(new PairFrame.EntryGone(client(i)), true);
    }
    importer.replicatePendingXtRecentEntries();
    advanceTime(Duration.ofSeconds(61));
    assertThat(cluster.table().count(Kind.RECENT)).isEqualTo(4);
    assertThat(recent().kept()).isEqualTo(4);
  }

  @Test
  void ordersPacketTimestampsOfAnEntryOldestFirst() {
    assertThat(XtRecentEntryImporter.orderTimestampsOldestFirst(new long[] {7, 5, 6}))
        .containsExactly(5, 6, 7);
    assertThat(XtRecentEntryImporter.orderTimestampsOldestFirst(new long[] {5, 6, 7}))
        .containsExactly(5, 6, 7);
    assertThat(XtRecentEntryImporter.orderTimestampsOldestFirst(new long[] {6, 7, 5}))
        .containsExactly(5, 6, 7);
  }

  @Test
  void invalidFramesAreCountedAndIgnored() throws Exception {
    importer.onFrame(new PairFrame.Refused(6, "empty-key", 0), false);
    importer.onFrame(new PairFrame.Refused(4, "family", 0), false);
    importer.onFrame(new PairFrame.Other(3), false);
    importer.onFrame(new PairFrame.SyncRequest(), false);
    assertThat(http().refused()).containsEntry("empty-key", 1L);
    assertThat(http().refused()).containsEntry("not-from-a-master", 2L);
    assertThat(recent().refused()).containsEntry("family", 1L);
    assertThat(cluster.acceptedMutations()).isEmpty();
  }

  /**
   * Regression test: one frame with an impossible timestamp made all imported entries appear
   * centuries old.
   */
  @Test
  void impossibleTimestampDoesNotAffectOtherEntries() throws Exception {
    long counter = (1L << 32) + 1_000_000;
    importer.onFrame(new PairFrame.Entry(client(1), 64, 1, counter), false);
    importer.onFrame(new PairFrame.Entry(client(2), 64, 1, Long.MAX_VALUE / 2000), false);
    importer.onFrame(new PairFrame.Entry(client(3), 64, 1, counter - 10 * HZ), false);
    importer.onDumpComplete();
    assertThat(age(1)).isZero();
    assertThat(age(3)).isEqualTo(10_000);
    assertThat(cluster.table().get(client(2))).isNull();
    assertThat(recent().refused()).containsExactly(Map.entry("stamp-beyond-uptime", 1L));
  }

  @Test
  void recoversFromFutureTimestampInInitialDump() throws Exception {
    long counter = (1L << 32) + 1_000_000;
    long year = 365L * 86_400 * HZ;
    importer.onFrame(new PairFrame.Entry(client(1), 64, 1, counter), false);
    importer.onFrame(new PairFrame.Entry(client(2), 64, 1, counter + year), false);
    importer.onDumpComplete();
    assertThat(age(1))
        .as("nothing says otherwise yet")
        .isGreaterThan(Duration.ofDays(364).toMillis());
    advanceTime(Duration.ofSeconds(5));
    importer.onFrame(new PairFrame.Entry(client(3), 64, 1, counter + 5 * HZ), true);
    advanceTime(Duration.ofSeconds(1));
    importer.onFrame(new PairFrame.Entry(client(4), 64, 1, counter + year), true);
    importer.replicatePendingXtRecentEntries();
    assertThat(age(1)).isEqualTo(6_000);
    assertThat(age(3)).isEqualTo(1_000);
    assertThat(cluster.table().get(client(4))).isNull();
    assertThat(recent().refused()).containsExactly(Map.entry("stamp-ahead", 1L));
  }

  /**
   * Regression test: a delayed deletion removed a record that a client of the new balancer had used
   * in the meantime.
   */
  @Test
  void legacyMasterCannotDeleteRecordInUseOnNewCluster() throws Exception {
    long counter = (1L << 32) + 1_000_000;
    for (String key : new String[] {"used", "unused", "other"}) {
      receiveSession(0, key, T0);
    }
    for (int i = 1; i <= 3; i++) {
      importer.onFrame(new PairFrame.Entry(client(i), 64, 1, counter), true);
    }
    advanceTime(Duration.ofSeconds(5));
    cluster.applyAsIfCommittedByAnotherMember(new Mutation.Put(session(0, "used", T0 + 5_000)));
    receiveDeletion(0, "used");
    receiveDeletion(0, "unused");
    importer.onFrame(new PairFrame.EntryGone(client(1)), true);
    importer.onFrame(new PairFrame.EntryGone(client(2)), true);
    advanceTime(Duration.ofSeconds(5));
    cluster.applyAsIfCommittedByAnotherMember(
        new Mutation.Put(new RecentEntry(client(1), 64, new long[] {now.get()})));
    advanceTime(Duration.ofSeconds(61));
    assertThat(cluster.table().get(session(0, "used", 0).key())).isNotNull();
    assertThat(cluster.table().get(session(0, "unused", 0).key())).isNull();
    assertThat(cluster.table().get(client(1))).isNotNull();
    assertThat(cluster.table().get(client(2))).isNull();
    assertThat(http().kept()).isEqualTo(1);
    assertThat(recent().kept()).isEqualTo(1);
  }
}
