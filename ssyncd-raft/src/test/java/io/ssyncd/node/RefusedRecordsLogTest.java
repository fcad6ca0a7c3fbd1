package io.ssyncd.node;

import static ch.qos.logback.classic.Level.INFO;
import static ch.qos.logback.classic.Level.WARN;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.CapturedLog;
import io.ssyncd.node.feed.SinkWriteHealthTracker;
import io.ssyncd.node.internal.WriteRequest;
import io.ssyncd.node.replication.LeaderPromotion;
import io.ssyncd.session.Kind;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests the log messages that appear when the local proxy refuses records during a write. */
@Isolated
class RefusedRecordsLogTest extends PromotionFixture {
  private void writeOnB(int refusals, Reason reason) throws Exception {
    cluster.farmEndpoint("b").refusals = refusals;
    cluster.farmEndpoint("b").refusal = reason;
    WriteRequest request = new WriteRequest(Set.of(Kind.HTTP), null, false, false, false);
    Object unused = time.await(cluster.node("b").write(request));
  }

  @Test
  void logsEachRefusalReasonOnceUntilAWriteSucceeds() throws Exception {
    startWithSessionsOnLeaderA(3);
    try (CapturedLog log = CapturedLog.startCapturing(SinkWriteHealthTracker.class)) {
      writeOnB(2, Reason.UNKNOWN_BACKEND);
      writeOnB(3, Reason.UNKNOWN_BACKEND);
      assertThat(log.messagesAt(WARN))
          .singleElement()
          .asString()
          .contains("http f1", "2 records", "unknown-backend");

      writeOnB(1, Reason.ADDRESS_CHANGED);
      assertThat(log.messagesAt(WARN)).hasSize(2).last().asString().contains("address-changed");

      writeOnB(0, Reason.ADDRESS_CHANGED);
      writeOnB(1, Reason.EXPIRED);
      assertThat(log.messagesAt(WARN)).hasSize(2);
      writeOnB(1, Reason.ADDRESS_CHANGED);
      assertThat(log.messagesAt(WARN)).hasSize(3);
    }
  }

  @Test
  void newLeaderLogsNumberOfRecordsItCouldNotRestore() throws Exception {
    startWithSessionsOnLeaderA(3);
    cluster.farmEndpoint("b").refusals = 2;
    try (CapturedLog log = CapturedLog.startCapturing(LeaderPromotion.class)) {
      cluster.electAndAwaitIngest("b");
      time.awaitThat(() -> log.messagesAt(INFO).toString().contains("(VERIFIED)"));

      assertThat(log.messagesAt(INFO))
          .anyMatch(line -> line.contains("2 records could not be restored"))
          .noneMatch(line -> line.contains("promotion is complete"));
    }
  }
}
