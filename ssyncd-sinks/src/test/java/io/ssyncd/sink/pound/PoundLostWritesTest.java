package io.ssyncd.sink.pound;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.HttpSession;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that the sink reports and rewrites sessions that Pound accepted but did not store, or still
 * maps to another backend.
 */
@Tag("pound")
class PoundLostWritesTest extends PoundFixture {
  @Test
  void newLeaderWarnsAndRetriesWhenPoundDropsWrittenSessions() throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    pound.put(session(0, 0, 0, "moved", 5));
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    pound.dropsWrites = true;
    table.put(session(0, 0, 1, "moved", 1));
    table.put(session(0, 0, 1, "missing", 1));
    endpoint.sink().write(WriteOrder.ofPromotion(table, WriteOrder.Fence.NONE));
    awaitWithTimeout().until(() -> !endpoint.sink().warnings().isEmpty());
    assertThat(endpoint.sink().warnings().get(0).text()).contains("wrote 2 sessions", " 2 of them");
    pound.dropsWrites = false;
    ScopeReport next = endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0);
    assertThat(next.applied()).isEqualTo(2);
    assertThat(next.complete()).isTrue();
  }

  @Test
  void newLeaderAllowsForSessionsThatADumpUnderTrafficOmits() throws Exception {
    assertThat(warningsAfterPromotionWhoseDumpOmits(3)).isEmpty();
  }

  @Test
  void newLeaderWarnsIfTrafficCannotExplainTheMissingSessions() throws Exception {
    assertThat(warningsAfterPromotionWhoseDumpOmits(30))
        .singleElement()
        .satisfies(warning -> assertThat(warning.text()).contains("30 of them"));
  }

  /** Restores 100 sessions. A client creates one more while they are read back. */
  private List<Warning> warningsAfterPromotionWhoseDumpOmits(int omitted) throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    List<HttpSession> sessions =
        IntStream.range(0, 100).mapToObj(i -> session(0, 0, 0, "k" + i, i % 2)).toList();
    sessions.forEach(table::put);
    pound.omittedFromDumps =
        sessions.stream().limit(omitted).map(HttpSession::key).collect(toSet());
    pound.createdDuringNextDump = session(0, 0, 1, "new", 0);
    endpoint.sink().write(WriteOrder.ofPromotion(table, WriteOrder.Fence.NONE));
    // The next dump ends after the first one has been queued for verification.
    endpoint.link().connection().dump(/* prove= */ true);
    CountDownLatch verified = new CountDownLatch(1);
    endpoint.link().later(verified::countDown);
    verified.await();
    return endpoint.sink().warnings();
  }

  @Test
  void standbyRewritesSessionThatPoundDropped() throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    for (int i = 0; i < 2000; i++) {
      HttpSession session = session(0, 0, 0, "k" + i, 1);
      pound.put(session);
      table.put(session);
    }
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    assertThat(write(endpoint).unchanged()).isEqualTo(2000);
    pound.dropsWrites = true;
    commit(endpoint, session(0, 0, 1, "lost", 0));
    int dumps = pound.requests.get();
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isEqualTo(1);
    assertThat(pound.requests).hasValue(dumps);
    pound.dropsWrites = false;
    pound.dropConnections();
    awaitWithTimeout().until(() -> pound.requests.get() > dumps);
    awaitLive(endpoint);
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isEqualTo(1);
  }

  @Test
  void retriesSessionUpdateThatPoundIgnored() throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    pound.put(session(0, 0, 0, "moved", 5));
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    assertThat(write(endpoint).complete()).isTrue();
    pound.dropsWrites = true;
    commit(endpoint, session(0, 0, 1, "moved", 1));
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).mismatched())
        .isEqualTo(1);
    pound.dropsWrites = false;
    assertThat(endpoint.sink().write(STANDBY_SYNC_WRITE.apply(table)).get(0).applied())
        .isEqualTo(1);
  }

  @Test
  void reportsLostSessionWritesAsMismatches() throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    pound.put(session(0, 0, 0, "there", 0));
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    pound.dropsWrites = true;
    table.put(session(0, 0, 0, "there", 1));
    table.put(session(0, 0, 0, "a", 1));
    table.put(session(0, 0, 1, "b", 1));
    ScopeReport report = write(endpoint);
    assertThat(report.applied()).isZero();
    assertThat(report.unchanged()).isEqualTo(1);
    assertThat(report.mismatched()).isEqualTo(2);
    assertThat(report.complete()).isFalse();
  }

  @Test
  void olderSessionDoesNotOverwriteOneThatADumpUnderTrafficOmits() throws Exception {
    ScriptedPound pound = closeAfterTest(new ScriptedPound(directory));
    PoundEndpoint endpoint = endpoint();
    awaitLive(endpoint);
    // The first write ends the time in which Pound's sessions can be provisional.
    assertThat(write(endpoint).applied()).isZero();
    nowS.addAndGet(2);
    HttpSession moved = session(0, 0, 1, "moved", 0);
    pound.put(moved);
    endpoint.link().connection().dump(/* prove= */ true);
    commit(endpoint, session(0, 0, 0, "moved", 1));
    pound.omittedFromDumps = Set.of(moved.key());
    pound.createdDuringNextDump = session(0, 0, 1, "new", 0);
    endpoint.link().connection().dump(/* prove= */ true);

    WriteOrder promotion = WriteOrder.ofPromotion(table, WriteOrder.Fence.NONE);
    assertThat(endpoint.sink().write(promotion).get(0).applied()).isZero();

    pound.removeSilently(moved.key());
    endpoint.link().connection().dump(/* prove= */ true);
    assertThat(endpoint.sink().write(promotion).get(0).applied()).isOne();
  }
}
