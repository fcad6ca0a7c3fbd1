package io.ssyncd.node.ingest;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.internal.RecordImport;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Mutation;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class RecordImportTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  TestCluster cluster;

  @BeforeEach
  void createCluster() {
    cluster = new TestCluster(time, directory, "a", "b", "c");
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private RecordImport begin(String member) throws Exception {
    return time.await(cluster.node(member).beginImport("import of a test"));
  }

  @Test
  void importedRecordsReachAllMembers() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    try (RecordImport recordImport = begin("a")) {
      for (int i = 0; i < 5_000; i++) {
        assertThat(recordImport.offer(new Mutation.Put(session("k" + i, 1)))).isTrue();
      }
      time.await(recordImport.committed());
      assertThat(recordImport.isOver()).isFalse();
      assertThat(cluster.node("a").table().counts().values()).containsExactly(5_000);
      cluster.awaitSessionCountOnAll(5_000);
    }
  }

  @Test
  void followerRejectsAnImportAndNamesTheLeader() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    assertThatThrownBy(() -> begin("b"))
        .isInstanceOf(ExecutionException.class)
        .cause()
        .isInstanceOf(LogUnavailableException.class)
        .hasMessageContaining("The leader is a.");
  }

  @Test
  void importEndsWhenLeadershipIsLost() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    try (RecordImport recordImport = begin("a")) {
      cluster.electAndAwaitIngest("b");
      time.awaitThat(recordImport::isOver);
      assertThat(recordImport.offer(new Mutation.Put(session("late", 1)))).isFalse();
      time.await(recordImport.committed());
    }
    try (RecordImport recordImport = begin("b")) {
      assertThat(recordImport.offer(new Mutation.Put(session("k", 1)))).isTrue();
      cluster.awaitSessionCountOnAll(1);
    }
  }

  @Test
  void countsRecordsRejectedByTheRecordLimit() throws Exception {
    cluster.limits = new NodeConfig.Limits(3, 10);
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    try (RecordImport recordImport = begin("a")) {
      for (int i = 0; i < 5; i++) {
        recordImport.offer(new Mutation.Put(session("k" + i, 1)));
      }
      time.await(recordImport.committed());
      assertThat(recordImport.refused()).isEqualTo(2);
    }
  }

  @Test
  void appliesBackpressureWhenTheLogCannotKeepUp() throws Exception {
    cluster.startAll();
    cluster.electAndAwaitIngest("a");
    cluster.log.holdProposals("a");
    try (RecordImport recordImport = begin("a")) {
      int taken = 0;
      while (taken <= 2 * QueuedRecordImport.MAX_PENDING
          && recordImport.offer(new Mutation.Put(session("k" + taken, 1)))) {
        taken++;
      }
      assertThat(taken).isGreaterThanOrEqualTo(QueuedRecordImport.MAX_PENDING);
      assertThat(recordImport.offer(new Mutation.Put(session("one more", 1)))).isFalse();
      cluster.log.releaseProposals("a");
      time.awaitThat(() -> recordImport.offer(new Mutation.Put(session("one more", 1))));
      cluster.awaitSessionCountOnAll(taken + 1);
    }
  }
}
