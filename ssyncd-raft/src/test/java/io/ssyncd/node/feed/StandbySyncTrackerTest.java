package io.ssyncd.node.feed;

import static io.ssyncd.node.TestCluster.F1;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.concurrent.Backoff;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.ScriptedEndpoint;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.SessionTable;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests that a standby's sink that needs a full write counts as lagging, even if no log entry has
 * changed its records.
 */
class StandbySyncTrackerTest {
  private static final Duration LONG = Duration.ofSeconds(10);

  @RegisterExtension final VirtualTime time = new VirtualTime();
  private final LocalFeed local =
      new LocalFeed(
          time.runtime(),
          F1,
          new ScriptedEndpoint(time.runtime(), F1),
          null,
          time.runtime().newLoop("timer"),
          TestCluster.AWAIT_TIMEOUT,
          new IngestQueueCounters(time.runtime()));
  private final StandbySyncTracker feed =
      new StandbySyncTracker(
          time.runtime(), local, new Backoff(Duration.ofSeconds(1), Duration.ofSeconds(1)));

  private void write() throws Exception {
    List<ScopeReport> reports =
        time.await(feed.startWrite(new SessionTable(), WriteOrder.Fence.NONE, false).result());
    feed.onWriteEnded(reports);
  }

  @Test
  void standbyReportsLagWhileItsProxyLacksReplicatedSessions() throws Exception {
    long later = time.runtime().nanoTime() + LONG.multipliedBy(2).toNanos();
    assertThat(feed.unwrittenLogEntryCount()).isEqualTo(1);
    assertThat(feed.initialSyncWait(later)).isGreaterThan(LONG);
    write();
    assertThat(feed.unwrittenLogEntryCount()).isZero();
    assertThat(feed.initialSyncWait(later)).isZero();

    feed.onLocalRecordsLost(Set.of(), later);
    assertThat(feed.unwrittenLogEntryCount()).isZero();
    feed.onLocalRecordsLost(Set.of(Scope.farm("f1")), later);
    feed.onLocalRecordsLost(Set.of(Scope.farm("f1")), later);
    assertThat(feed.unwrittenLogEntryCount()).isEqualTo(1);
    assertThat(feed.initialSyncWait(later)).isZero();
    assertThat(feed.initialSyncWait(later + LONG.toNanos() + 1)).isGreaterThan(LONG);
    write();
    assertThat(feed.unwrittenLogEntryCount()).isZero();
  }
}
