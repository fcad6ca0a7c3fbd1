package io.ssyncd.node.members;

import static io.ssyncd.node.TestCluster.session;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.runtime.VirtualTime;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class ClusterMemberViewTest {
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
  void statusShowsAllMembersInSyncAfterSessionIsReplicated() {
    cluster.farmEndpoint("a").putRecord(session("k", 1));
    cluster.awaitSessionCountOnAll(1);
    time.runFor(NodeTuning.defaults().memberStatusMaxAge());
    for (String name : cluster.nodes.keySet()) {
      assertThat(cluster.node(name).status().inSync()).isTrue();
      NodeStatus status = cluster.node(name).status();
      assertThat(status.members()).hasSize(3);
      assertThat(status.members())
          .allSatisfy(
              member -> {
                assertThat(member.lagEntries()).isZero();
                assertThat(member.reachable()).isTrue();
              });
      assertThat(status.warnings()).isEmpty();
      assertThat(status.leader()).isEqualTo("a");
    }
  }

  @Test
  void partitionedMemberIsReportedAsUnreachableAndLagging() {
    cluster.log.isolate("c");
    for (int i = 0; i < 5; i++) {
      int n = i;
      cluster.farmEndpoint("a").putRecord(session("k" + n, n));
      time.awaitThat(() -> cluster.node("a").table().get(session("k" + n, 0).key()) != null);
    }
    time.awaitThat(() -> cluster.hasWarning("a", "member-unreachable"));
    time.awaitAsserted(
        () -> {
          NodeStatus.MemberStatus c = cluster.node("a").status().members().get(2);
          assertThat(c.name()).isEqualTo("c");
          assertThat(c.reachable()).isFalse();
          assertThat(c.lagEntries()).isGreaterThanOrEqualTo(5);
          assertThat(c.lagMs()).isPositive();
        });
    assertThat(cluster.node("a").status().inSync()).isFalse();
    assertThat(cluster.node("c").status().quorum()).isFalse();
    assertThat(cluster.hasWarning("c", "no-quorum")).isTrue();
    cluster.log.heal("c");
    time.awaitThat(() -> cluster.node("a").status().inSync());
  }

  @Test
  void warnsWhichMembersHaveDifferentFarmConfigurations() {
    cluster.farmEndpoint("a").digest = Optional.of("one");
    cluster.farmEndpoint("b").digest = Optional.of("two");
    cluster.farmEndpoint("c").digest = Optional.of("one");
    time.awaitThat(() -> cluster.hasWarning("c", "configuration-differs"));
    time.awaitAsserted(
        () ->
            assertThat(cluster.node("c").status().warnings())
                .singleElement()
                .satisfies(
                    warning ->
                        assertThat(warning.text()).contains("farm f1").contains("a, c versus b")));
    cluster.farmEndpoint("b").digest = Optional.of("one");
    time.awaitThat(() -> !cluster.hasWarning("c", "configuration-differs"));
  }
}
