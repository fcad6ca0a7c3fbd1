package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests how a leader serves the write request of a reloaded HAProxy, which is never repeated. */
class LeaderWriteRequestTest {
  private static final Feed HAPROXY = new Feed(Kind.HAPROXY, Feed.ALL_TABLES);

  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private TestCluster cluster;
  private ScriptedEndpoint haproxy;

  @BeforeEach
  void startCluster() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.feeds = List.of(HAPROXY);
    cluster.startAll();
    haproxy = cluster.endpoint("a", HAPROXY);
    haproxy.readiness = Readiness.READY;
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private void reloadDuringWrite(Runnable startWrite) {
    CompletableFuture<Void> gate = new CompletableFuture<>();
    haproxy.gate = gate;
    startWrite.run();
    time.awaitThat(() -> haproxy.writing.get() == 1);
    haproxy.reload();
    gate.complete(null);
  }

  @Test
  void requestDuringPromotionIsServedAfterIt() {
    reloadDuringWrite(() -> cluster.log.elect("a"));

    time.awaitAsserted(() -> assertThat(haproxy.count("wrote")).isEqualTo(2));
  }

  @Test
  void requestDuringFailingWriteIsServedAfterIt() {
    cluster.electAndAwaitIngest("a");
    haproxy.failures.set(1);
    reloadDuringWrite(haproxy::reload);

    time.awaitThat(() -> !haproxy.isUnwritten());
    assertThat(haproxy.count("write")).isEqualTo(3);
  }

  @Test
  void writeThatReloadBreaksRaisesNoWarning() {
    cluster.electAndAwaitIngest("a");
    haproxy.failures.set(1);
    haproxy.reload();

    time.awaitThat(() -> sinkStatus().failures() == 1);
    assertThat(sinkStatus().state()).isEqualTo("VERIFIED");
    assertThat(cluster.hasWarning("a", "sink-failed")).isFalse();
  }

  private NodeStatus.SinkStatus sinkStatus() {
    return cluster.node("a").status().feeds().get(0).sink();
  }
}
