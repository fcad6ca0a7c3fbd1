package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.FencedException;
import io.ssyncd.node.Reason;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.PoundSimulator;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("pound")
@Tag("short")
class PoundSinkTest extends PoundFixture {
  @Test
  void writesTenThousandSessionsAndReportsAllAsApplied() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    ScopeReport report = write(endpoint);
    assertThat(report.applied()).isEqualTo(MANY);
    assertThat(report.complete()).isTrue();
    assertThat(report.extra()).isZero();
    assertThat(sessionsIn(pound)).isEqualTo(table.asMap());
    ScopeReport again = write(endpoint);
    assertThat(again.unchanged()).isEqualTo(MANY);
    assertThat(again.applied()).isZero();
    assertThat(pound.stats().dumps()).isLessThanOrEqualTo(4);
  }

  @Test
  void standbySkipsVerificationWhenNoSessionWasWritten() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    long before = pound.stats().dumps();
    WriteOrder standbySyncOrder = WriteOrder.ofStandbySync(table, Set.of(), WriteOrder.Fence.NONE);
    for (int i = 1; i <= 5; i++) {
      commit(endpoint, session(0, 0, 0, "k" + i, 1));
      assertThat(endpoint.sink().write(standbySyncOrder).get(0).applied()).isEqualTo(1);
      assertThat(pound.stats().dumps()).isEqualTo(before + i);
    }
    assertThat(endpoint.sink().write(standbySyncOrder).get(0).unchanged()).isEqualTo(5);
    assertThat(pound.stats().dumps()).isEqualTo(before + 5);
    assertThat(sessionsIn(pound)).isEqualTo(table.asMap());
  }

  /**
   * The cost of a session dump grows with the number of sessions in Pound, so a dump would dominate
   * the cost of a small write.
   */
  @Test
  void standbyDoesNotRereadAllSessionsAfterSmallWrite() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    assertThat(write(endpoint).applied()).isEqualTo(MANY);
    // Count dumps only from here, because the two writes above compared all sessions.
    endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table));
    long dumps = pound.stats().dumps();
    for (int i = 0; i < 5; i++) {
      commit(endpoint, session(0, 0, 0, "new" + i, 1));
      ScopeReport report = endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0);
      assertThat(report.applied()).isEqualTo(1);
      assertThat(report.unchanged()).isEqualTo(MANY + i);
    }
    assertThat(pound.stats().dumps()).isEqualTo(dumps);
    assertThat(sessionsIn(pound)).isEqualTo(table.asMap());

    pound.deleteSession(0, 0, key("new1"));
    awaitWithTimeout()
        .until(
            () -> endpoint.source().status().events() > 0 && sessionsIn(pound).size() == MANY + 4);
    commit(endpoint, session(0, 0, 0, "last", 1));
    awaitWithTimeout()
        .until(
            () -> {
              var unused = endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table));
              return sessionsIn(pound).equals(table.asMap());
            });
  }

  @Test
  void standbyRefillsPoundThatLostManySessions() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    int count = 2_000;
    for (int i = 0; i < count; i++) {
      commit(endpoint, session(0, 0, 0, "k" + i, 1));
    }
    endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table));
    assertThat(endpoint.sink().emptied()).isEmpty();

    for (int i = 0; i < count; i++) {
      pound.deleteSession(0, 0, key("k" + i));
    }
    awaitWithTimeout().until(() -> !endpoint.sink().emptied().isEmpty());

    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isEqualTo(count);
    assertThat(endpoint.sink().emptied()).isEmpty();
  }

  @Test
  void newLeaderWritesOnlyChangedSessionsToPound() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    assertThat(write(endpoint).applied()).isEqualTo(MANY);
    pound.routeClientRequestToBackend(0, 0, key("its-client"));
    commit(endpoint, session(0, 0, 1, "new", 0));
    long dumps = pound.stats().dumps();
    WriteOrder promotion = WriteOrder.ofPromotion(table, WriteOrder.Fence.NONE);
    ScopeReport report = endpoint.sink().write(promotion).get(0);
    assertThat(report.applied()).isEqualTo(1);
    assertThat(sessionsIn(pound)).containsKey(httpKey(0, 0, "new"));
    endpoint.source().start(intake);
    awaitWithTimeout().until(() -> table.atPosition(httpKey(0, 0, "its-client")) != null);
    awaitWithTimeout().until(() -> pound.stats().dumps() == dumps + 1);
    assertThat(endpoint.sink().warnings()).isEmpty();
  }

  /**
   * Busy sessions change only their timestamp, and rewriting one costs Pound as much as adding a
   * new session.
   */
  @Test
  void standbyRewritesSessionOnlyIfLastAccessTimeAdvancedEnough() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    assertThat(write(endpoint).applied()).isEqualTo(MANY);
    // Half of the sessions have a TTL of 300 seconds, and the other half 60 seconds.
    nowS.addAndGet(40);
    replicateManySessions();
    endpoint.sink().changed(List.of());
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isEqualTo(MANY / 2 + 100);
    nowS.addAndGet(40);
    replicateManySessions();
    endpoint.sink().changed(List.of());
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isGreaterThan(MANY - 1000);
    assertThat(sessionsIn(pound)).hasSize(MANY);
  }

  /**
   * Client activity during an interrupted write stays unknown to the sink until it requests a
   * session dump from Pound.
   */
  @Test
  void retryOfInterruptedWriteDoesNotOverwriteNewerSessions() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    AtomicInteger chunks = new AtomicInteger();
    WriteOrder interruptedOrder =
        WriteOrder.ofStandbySync(table, Set.of(), () -> chunks.incrementAndGet() < 3);
    assertThatThrownBy(() -> endpoint.sink().write(interruptedOrder))
        .hasMessageContaining("were sent");
    awaitWithTimeout().until(() -> !sessionsIn(pound).isEmpty());
    pound.addSession(0, 0, key("used-since"), 1);
    table.put(session(0, 0, 0, "used-since", 7));

    WriteOrder standbySyncOrder = WriteOrder.ofStandbySync(table, Set.of(), WriteOrder.Fence.NONE);
    assertThatThrownBy(() -> endpoint.sink().write(standbySyncOrder))
        .isInstanceOf(FencedException.class)
        .hasMessageContaining("interrupted write");
    ScopeReport report = endpoint.sink().write(standbySyncOrder).get(0);

    assertThat(report.applied() + report.unchanged()).isEqualTo(MANY + 1);
    assertThat(report.unchanged()).as("those that had gone in, and the used one").isPositive();
    assertThat(sessionsIn(pound).get(httpKey(0, 0, "used-since")).backend()).isEqualTo(1);
  }

  @Test
  void writesMostRecentlyUsedSessionsFirst() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    AtomicInteger chunks = new AtomicInteger();
    WriteOrder interruptedOrder =
        WriteOrder.ofOperatorRequest(table, Set.of(), () -> chunks.incrementAndGet() < 4);
    assertThatThrownBy(() -> endpoint.sink().write(interruptedOrder))
        .hasMessageContaining("were sent");
    awaitWithTimeout().until(() -> pound.stats().writes() > 1000);
    Set<HttpKey> writtenKeys = sessionsIn(pound).keySet();
    assertThat(writtenKeys).hasSizeLessThan(MANY);
    Map<SessionKey, SessionRecord> all = table.asMap();
    long oldestWrittenMs =
        writtenKeys.stream().mapToLong(key -> all.get(key).usedMs()).min().orElseThrow();
    assertThat(all.entrySet())
        .filteredOn(each -> !writtenKeys.contains(each.getKey()))
        .allMatch(each -> each.getValue().usedMs() <= oldestWrittenMs);
  }

  @Test
  void writesBinaryKeysUpToMaximumLength() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    byte[] all = new byte[254];
    for (int i = 0; i < all.length; i++) {
      all[i] = (byte) (i + 1);
    }
    for (int length : new int[] {1, 23, 24, 25, 40, 56, 127, 128, 254}) {
      HttpKey key = new HttpKey(FARM, 0, 0, Bytes.of(all, 0, length));
      table.put(new HttpSession(key, 0, Bytes.utf8("10.1.1.1"), nowS.get() * 1000));
    }
    assertThat(write(endpoint).applied()).isEqualTo(9);
    assertThat(sessionsIn(pound)).isEqualTo(table.asMap());
  }

  @Test
  void writesOnlyMissingOrOlderSessions() throws Exception {
    PoundSimulator pound = startPound();
    pound.addSession(0, 0, key("same"), 0);
    pound.addSession(0, 0, key("newer-there"), 1);
    pound.addSession(0, 0, key("other-backend"), 1);
    pound.addSession(0, 0, key("extra"), 1);
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    table.put(session(0, 0, 0, "same", 0));
    table.put(session(0, 0, 0, "newer-there", 3));
    table.put(session(0, 0, 0, "other-backend", 0));
    table.put(session(0, 0, 0, "missing", 7));
    ScopeReport report = write(endpoint);
    assertThat(report.applied()).isEqualTo(2);
    assertThat(report.unchanged()).isEqualTo(2);
    assertThat(report.extra()).isEqualTo(1);
    assertThat(report.removed()).isZero();
    Map<HttpKey, HttpSession> inPound = sessionsIn(pound);
    assertThat(inPound.get(httpKey(0, 0, "newer-there")).backend()).isEqualTo(1);
    assertThat(inPound.get(httpKey(0, 0, "other-backend")).backend()).isZero();
    assertThat(inPound).containsKey(httpKey(0, 0, "extra")).containsKey(httpKey(0, 0, "missing"));
  }

  @Test
  void refusesInvalidSessionsAndReportsWhy() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    table.put(session(0, 0, 0, "good", 1));
    table.put(session(9, 0, 0, "a", 1));
    table.put(session(0, 300, 0, "b", 1));
    table.put(session(0, 0, 7, "c", 1));
    table.put(new HttpSession(httpKey(0, 0, "d"), 1, Bytes.utf8("192.0.2.1"), nowS.get() * 1000));
    table.put(session(0, 0, 0, "e", 301));
    table.put(session(0, 0, 0, "f".repeat(255), 1));
    ScopeReport report = write(endpoint);
    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.reasons())
        .isEqualTo(
            Map.of(
                Reason.UNKNOWN_LISTENER, 1L,
                Reason.UNKNOWN_SERVICE, 1L,
                Reason.UNKNOWN_BACKEND, 1L,
                Reason.ADDRESS_CHANGED, 1L,
                Reason.EXPIRED, 1L,
                Reason.KEY_SIZE, 1L));
    assertThat(report.complete()).isFalse();
    assertThat(report.refused()).as("an expired one is no refusal").isEqualTo(5);
    assertThat(report.examples()).hasSize(6).noneMatch(text -> text.contains("f".repeat(9)));
    assertThat(pound.isAlive()).isTrue();
    assertThat(sessionsIn(pound)).hasSize(1);
  }

  @Test
  void dryRunReportsPlannedWritesAndChangesNothing() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    long writes = pound.stats().writes();
    table.put(session(0, 0, 0, "a", 1));
    table.put(session(9, 0, 0, "b", 1));
    pound.addSession(0, 1, key("stranger"), 0);
    awaitWithTimeout().until(() -> endpoint.link().mirror().size() == 1);
    ScopeReport report = endpoint.sink().write(order(true)).get(0);
    assertThat(report.planned()).hasSize(2).noneMatch(text -> text.contains("stranger"));
    assertThat(report.planned().get(0))
        .matches("write listener 0 service 0 backend 0 at .*, session [0-9a-f]{8}: .*missing.*");
    assertThat(report.planned().get(1)).matches("leave listener 0 service 1 .*");
    assertThat(report.applied()).isEqualTo(1);
    assertThat(report.refused()).isEqualTo(1);
    assertThat(sessionsIn(pound)).hasSize(1);
    assertThat(pound.stats().writes()).isEqualTo(writes);
    assertThat(pound.stats().dumps()).isEqualTo(1);
  }

  @Test
  void refusesAllWritesWithoutPoundConfiguration() throws Exception {
    PoundSimulator pound = startPound();
    pound.addSession(0, 0, key("there"), 0);
    PoundEndpoint endpoint =
        closeAfterTest(
            new PoundEndpoint(
                config(),
                Optional.of(directory.resolve("nowhere.cfg")),
                Optional.empty(),
                Optional.empty()));
    awaitWithTimeout().until(() -> endpoint.link().mirror().size() == 1);
    table.put(session(0, 0, 0, "a", 1));
    table.put(session(0, 0, 0, "there", 0));
    ScopeReport report = write(endpoint);
    assertThat(report.reasons()).isEqualTo(Map.of(Reason.NO_CONFIGURATION, 1L));
    assertThat(report.unchanged()).isEqualTo(1);
    assertThat(pound.stats().writes()).isZero();
    assertThat(endpoint.sink().warnings()).extracting("code").contains("no-configuration");
  }

  @Test
  void stillWritesAfterCommentOnlyConfigChange() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    Files.writeString(cfg, "# deployed again\n" + Files.readString(cfg));
    table.put(session(0, 0, 0, "a", 1));
    assertThat(write(endpoint).applied()).isEqualTo(1);
    assertThat(endpoint.sink().warnings()).isEmpty();
    assertThat(endpoint.unprepared()).isEmpty();
    assertThat(sessionsIn(pound)).hasSize(1);
  }

  @Test
  void warnsIfEditedPoundConfigDropsBackendStillInUse() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    Files.writeString(cfg, PoundCfgWriter.write(Farm.ofSpec(FARM, "1x300,2x300/2x60")));
    table.put(session(0, 0, 0, "a", 1));
    table.put(session(0, 0, 1, "b", 1));
    ScopeReport planned = endpoint.sink().write(order(true)).get(0);
    assertThat(planned.notes())
        .anyMatch(note -> note.matches(".*, 1 sessions .*unknown-backend.*"));
    assertThat(write(endpoint).applied()).isEqualTo(2);
    assertThat(endpoint.sink().warnings()).extracting("code").containsExactly("restart-pending");
    assertThat(sessionsIn(pound)).hasSize(2);
  }

  @Test
  void refusesWritesWhenConfigFileIsNewerThanPoundProcess() throws Exception {
    PoundSimulator pound = startPound();
    pound.addSession(0, 0, key("there"), 0);
    // Rewriting the configuration file above made it newer than the Pound process.
    Files.writeString(cfg, Files.readString(cfg));
    PoundEndpoint endpoint = endpoint();
    awaitWithTimeout().until(() -> endpoint.link().mirror().size() == 1);
    table.put(session(0, 0, 0, "a", 1));
    ScopeReport report = write(endpoint);
    assertThat(report.reasons()).isEqualTo(Map.of(Reason.CONFIGURATION_NEWER_THAN_PROCESS, 1L));
    assertThat(pound.stats().writes()).isZero();
    assertThat(endpoint.unprepared().orElseThrow().text()).contains("restart this Pound");
    assertThat(endpoint.sink().warnings())
        .extracting("code")
        .containsExactly("configuration-newer-than-process");
  }

  @Test
  void warnsAboutInvalidConfigFileAndUsesRunningConfig() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    Files.writeString(cfg, "ListenHTTP\n");
    table.put(session(0, 0, 0, "a", 1));
    assertThat(write(endpoint).applied()).isEqualTo(1);
    assertThat(endpoint.sink().warnings().get(0).text()).contains(cfg.toString());
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void stopsWritingSessionsWhenWritePermissionIsRevoked() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    AtomicInteger chunks = new AtomicInteger();
    WriteOrder order =
        WriteOrder.ofOperatorRequest(table, Set.of(), () -> chunks.incrementAndGet() < 3);
    assertThatThrownBy(() -> endpoint.sink().write(order))
        .isInstanceOf(FencedException.class)
        .hasMessageContaining("of " + MANY)
        .hasMessageContaining(order.fence().why());
    awaitWithTimeout().until(() -> !sessionsIn(pound).isEmpty());
    assertThat(sessionsIn(pound)).hasSizeLessThan(MANY);
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void interruptStopsWrite() throws Exception {
    PoundSimulator pound = startPound();
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    replicateManySessions();
    pound.setStalled(true);
    CompletableFuture<Throwable> end = new CompletableFuture<>();
    Thread writing =
        new Thread(
            () -> {
              try {
                write(endpoint);
                end.complete(new AssertionError("it went through"));
              } catch (Exception e) {
                end.complete(e);
              }
            });
    writing.start();
    awaitWithTimeout().until(() -> writing.getState() != Thread.State.NEW && writing.isAlive());
    writing.interrupt();
    assertThat(end.get(20, TimeUnit.SECONDS)).isInstanceOf(InterruptedException.class);
    pound.setStalled(false);
    awaitLive(endpoint);
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void ignoresWriteRequestForAnotherFarm() throws Exception {
    PoundEndpoint endpoint = endpoint();
    WriteOrder order =
        WriteOrder.ofOperatorRequest(table, Set.of(Scope.farm("f2")), WriteOrder.Fence.NONE);
    assertThat(endpoint.sink().write(order)).isEmpty();
  }
}
