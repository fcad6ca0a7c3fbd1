package io.ssyncd.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.Entry;
import io.ssyncd.log.Entry.Operation.StartFeed;
import io.ssyncd.log.Entry.Operation.StopFeed;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.base.Proposer;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.session.Feed;
import io.ssyncd.table.SessionTable;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OperatorCommandExecutorTest {
  @TempDir Path directory;
  private final SessionTable table = new SessionTable();
  private long index;

  private void apply(Entry.Operation operation) {
    table.apply(++index, EntryCodec.encode(new Entry.Command(UUID.randomUUID(), operation)));
  }

  private void assertRejected(Entry.Operation operation, String why) {
    try (TestCluster cluster = new TestCluster(directory, "a");
        NodeLoop loop = MemberRuntime.system().newLoop("ssyncd-test")) {
      ReplicatedLog log = cluster.log.log("a");
      Proposer proposer =
          new Proposer(
              MemberRuntime.system(),
              log,
              table,
              TestCluster.gate(log, table),
              loop,
              TestCluster.tuning());
      OperatorCommandExecutor commands =
          new OperatorCommandExecutor(
              MemberRuntime.system(), proposer, table, TestCluster.AWAIT_TIMEOUT);
      assertThatExceptionOfType(ExecutionException.class)
          .isThrownBy(() -> commands.execute(operation).get(30, TimeUnit.SECONDS))
          .withCauseInstanceOf(IllegalArgumentException.class)
          .withMessageContaining(why);
    }
  }

  @Test
  void limitsNumberOfReplicatedFarms() {
    for (int i = 0; i < LocalFeedRegistry.MAX_FEEDS; i++) {
      apply(new StartFeed(Feed.farm("f" + i)));
    }
    assertRejected(new StartFeed(Feed.farm("more")), "http more");
  }

  @Test
  void limitsNumberOfFarmsWithReplicationStopped() {
    for (int i = 0; i < OperatorCommandExecutor.MAX_STOPPED; i++) {
      apply(new StopFeed(Feed.farm("f" + i)));
    }
    assertThat(table.stoppedFeeds()).hasSize(OperatorCommandExecutor.MAX_STOPPED);
    assertRejected(new StopFeed(Feed.farm("more")), "http more");
  }
}
