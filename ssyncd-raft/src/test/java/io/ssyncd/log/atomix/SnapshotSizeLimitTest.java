package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.StateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests snapshots on both sides of Atomix's limit of 1 GiB. Needs that much free disk space. */
@Tag("raft")
class SnapshotSizeLimitTest {
  private static final int MIB = 1024 * 1024;

  @TempDir Path directory;

  @Test
  void memberSurvivesOversizedSnapshotAndSavesASmallerOne() throws Exception {
    LogConfig config = new LogCluster(directory, 1, unused -> null, unused -> {}).config("m1");
    ZeroFilledState state = new ZeroFilledState();
    try (AtomixLog raft = new AtomixLog(config)) {
      raft.start(state, new RecordingListener());
      commitEntry(raft);

      state.bytes = 1025L * MIB;
      assertThatThrownBy(() -> raft.snapshot().get(3, TimeUnit.MINUTES))
          .hasCauseInstanceOf(LogUnavailableException.class)
          .hasMessageContaining("1023 MiB");
      assertThat(config.directory().toFile().listFiles())
          .allMatch(file -> file.length() < 100 * MIB);
      commitEntry(raft);

      state.bytes = 1022L * MIB;
      raft.snapshot().get(3, TimeUnit.MINUTES);
    }

    ZeroFilledState restarted = new ZeroFilledState();
    try (AtomixLog raft = new AtomixLog(config)) {
      raft.start(restarted, new RecordingListener());
      await().atMost(3, TimeUnit.MINUTES).until(() -> restarted.bytes == state.bytes);
    }
  }

  private static void commitEntry(AtomixLog raft) throws Exception {
    assertThat(raft.propose(new byte[] {1}).get(1, TimeUnit.MINUTES).outcome())
        .isEqualTo(Outcome.APPLIED);
  }

  /** A state whose snapshot has a chosen size, but which needs no memory. */
  private static final class ZeroFilledState implements StateMachine {
    volatile long bytes;

    @Override
    public Outcome apply(long index, byte[] entry) {
      return Outcome.APPLIED;
    }

    @Override
    public Snapshot takeSnapshot() {
      return this::writeSnapshot;
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      byte[] zeros = new byte[MIB];
      for (long written = 0; written < bytes; written += MIB) {
        to.write(zeros);
      }
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      bytes = from.transferTo(OutputStream.nullOutputStream());
    }
  }
}
