package io.ssyncd.node.feed;

import static io.ssyncd.node.TestCluster.F1;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.ScriptedEndpoint;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.runtime.CancellableTask;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.table.SessionTable;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FollowerTrafficDetectorTest {
  private final ScriptedEndpoint pound = new ScriptedEndpoint(F1);
  private final LocalFeed feed =
      new LocalFeed(
          MemberRuntime.system(),
          F1,
          pound,
          null,
          MemberRuntime.system().newLoop("timer"),
          TestCluster.AWAIT_TIMEOUT,
          new IngestQueueCounters(MemberRuntime.system()));
  private final FollowerTrafficDetector traffic =
      new FollowerTrafficDetector(MemberRuntime.system(), Duration.ZERO);

  private void simulateWindow(boolean busy) {
    if (busy) {
      pound.eventCount.incrementAndGet();
    }
    traffic.sampleTrafficAndUpdateWarning(false, List.of(feed));
  }

  @Test
  void warnsWhenFollowerKeepsReceivingTraffic() {
    simulateWindow(true);
    simulateWindow(true);
    simulateWindow(true);
    assertThat(traffic.warning()).isNull();
    simulateWindow(true);
    assertThat(traffic.warning()).isNotNull();
    assertThat(traffic.warning().text()).contains("f1");
    traffic.sampleTrafficAndUpdateWarning(true, List.of(feed));
    assertThat(traffic.warning()).isNull();
  }

  @Test
  void occasionalBurstsDoNotTriggerTheTrafficWarning() {
    for (int i = 0; i < 20; i++) {
      simulateWindow(i % 3 == 0);
      assertThat(traffic.warning()).isNull();
    }
  }

  /** Regression test: a long write requested by an operator was mistaken for client traffic. */
  @Test
  void daemonsOwnWritesToPoundDoNotCountAsClientTraffic() {
    pound.gate = new CompletableFuture<>();
    WriteOrder order =
        WriteOrder.ofOperatorRequest(new SessionTable(), Set.of(), WriteOrder.Fence.NONE);
    CancellableTask<?> write =
        feed.writer().enqueueWriteToProxyOrKernel(order, FeedWriter.WriteTrigger.OPERATOR);
    for (int i = 0; i < 20; i++) {
      simulateWindow(true);
      assertThat(traffic.warning()).isNull();
    }
    write.cancel();
  }
}
