package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.tls.TestCertificates;
import io.ssyncd.log.tls.TlsFiles;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a three-member cluster whose members connect over TLS. */
@Tag("security")
@Tag("short")
class TlsClusterTest {
  @TempDir Path dir;

  private static ReplicatedLog createTlsLog(LogConfig config) {
    TlsFiles files = TestCertificates.forMember(config.cluster(), config.member());
    return new AtomixLog(config.withTls(files), AtomixLogTest.SMALL);
  }

  @Test
  void tlsClusterReplicatesAndSurvivesLeaderCrash() throws Exception {
    try (LogCluster cluster =
        new LogCluster(dir, 3, TlsClusterTest::createTlsLog, log -> ((AtomixLog) log).abort())) {
      LogCluster.Node first = cluster.startAll().leader();
      for (int i = 0; i < 100; i++) {
        first.propose("entry " + i);
      }
      cluster.followers().get(0).propose("from a follower");
      cluster.awaitConvergence();

      cluster.kill(first.name());
      cluster.leader().propose("after the leader's death");
      cluster.start(first.name());
      cluster.awaitConvergence();
      assertThat(cluster.all()).allSatisfy(node -> assertThat(node.log().warnings()).isEmpty());
    }
  }

  @Test
  void refusesToStartWithCertificateOfAnotherMember() throws Exception {
    try (LogCluster cluster = new LogCluster(dir, 3, TlsClusterTest::createTlsLog, log -> {})) {
      LogConfig config = cluster.config("m1").withTls(TestCertificates.forMember("contract", "m2"));
      assertThatThrownBy(() -> new AtomixLog(config).start(null, null))
          .isInstanceOf(LogRefusedException.class)
          .hasMessageContaining("cluster.tls.certificate: ")
          .hasMessageContaining("is for ssyncd://contract/m2");
    }
  }
}
