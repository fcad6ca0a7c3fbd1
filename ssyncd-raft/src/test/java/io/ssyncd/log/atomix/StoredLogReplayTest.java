package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.atomix.disk.CommitIndexFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StoredLogReplayTest {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("raft")
  void loneMemberReadsAllItsEntriesWithoutApplyingThem(boolean withSnapshot) throws Exception {
    try (LogCluster cluster =
        new LogCluster(
            directory,
            3,
            config -> new AtomixLog(config, AtomixLogTest.SMALL_WITHOUT_AUTOMATIC_SNAPSHOTS),
            log -> ((AtomixLog) log).abort())) {
      ReplicatedLog writer = cluster.startAll().leader().log();
      for (int i = 0; i < 40; i++) {
        writer
            .propose((i + "x".repeat(30_000)).getBytes(StandardCharsets.UTF_8))
            .get(20, TimeUnit.SECONDS);
        if (withSnapshot && i == 20) {
          cluster.node("m1").log().snapshot().get(20, TimeUnit.SECONDS);
        }
      }
      cluster.awaitConvergence();
      List<RecordingMachine.Applied> committed = cluster.node("m1").machine().appliedEntries();
      cluster.names().forEach(cluster::kill);
      Files.delete(cluster.config("m1").directory().resolve(CommitIndexFile.FILE));

      LogCluster.Node alone = cluster.start("m1");
      RecordingMachine copy = new RecordingMachine();
      alone.log().replayStoredEntries(copy);

      assertThat(copy.appliedEntries()).hasSize(40).isEqualTo(committed);
      assertThat(copy.restoreCount()).isEqualTo(withSnapshot ? 1 : 0);
      assertThat(alone.machine().size()).isLessThanOrEqualTo(withSnapshot ? 21 : 0);
      assertThat(alone.log().replicaState()).isEqualTo(ReplicaState.INCOMPLETE);

      cluster.start("m2");
      cluster.leader();
      alone.log().barrier().get(20, TimeUnit.SECONDS);
      assertThat(alone.machine().appliedEntries()).isEqualTo(committed);

      cluster.stop("m1");
      assertThatThrownBy(() -> alone.log().replayStoredEntries(new RecordingMachine()))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("not running");
    }
  }
}
