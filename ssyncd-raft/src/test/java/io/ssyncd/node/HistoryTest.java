package io.ssyncd.node;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.history.LogHistory;
import io.ssyncd.node.history.RecordHistory;
import io.ssyncd.node.internal.LeaderChange;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.SessionKey;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests that every member can report a record's change history and the past leader changes. */
class HistoryTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  @Test
  void everyMemberReportsLogEntryThatCreatedRecord() throws Exception {
    SessionKey key = session("k", 1).key();
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.farmEndpoint("a").putRecord(session("other", 1));
    cluster.awaitSessionCountOnAll(2);
    for (String queriedMember : new String[] {"a", "b", "c"}) {
      LogHistory history = cluster.node(queriedMember).history(key::equals, 10);
      assertThat(history.from()).isEqualTo(1);
      assertThat(history.records()).hasSize(1);
      RecordHistory record = history.records().get(0);
      assertThat(record.key()).isEqualTo(key);
      assertThat(record.origin()).isNotNull();
      assertThat(record.certain()).isTrue();
      assertThat(record.changes()).contains(record.origin());
      assertThat(cluster.node(queriedMember).find(key::equals, 10)).hasSize(1);
    }
  }

  @Test
  void everyMemberRecordsLeaderChanges() {
    cluster.log.elect("b");
    for (String queriedMember : new String[] {"a", "b", "c"}) {
      time.awaitThat(
          () -> {
            LeaderChange newest = cluster.node(queriedMember).leaderChanges().get(0);
            return newest.to().equals("b")
                && "a".equals(newest.from())
                && newest.verifiedMs() != null
                && newest.ingestingMs() != null;
          });
    }
  }
}
