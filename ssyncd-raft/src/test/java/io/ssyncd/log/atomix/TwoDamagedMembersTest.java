package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests recovery when the logs of two out of three members are damaged. With plain Atomix, the
 * damaged members form a quorum and the intact member discards the entries that they lost.
 */
@Tag("raft")
class TwoDamagedMembersTest {
  private static final int ENTRIES = 60;

  @TempDir Path directory;

  private static LogConfig withFsync(LogConfig config) {
    return new LogConfig(
            config.member(),
            config.directory(),
            config.cluster(),
            config.members(),
            config.electionTimeout(),
            config.heartbeat(),
            Durability.FSYNC)
        .withPlainText();
  }

  private void flipBitInLog(String member) throws Exception {
    Path file = directory.resolve(member).resolve("ssyncd-1.log");
    try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
      open.seek(1_000);
      int was = open.read();
      open.seek(1_000);
      open.write(was ^ 0x10);
    }
  }

  @Test
  void losesNoEntriesWhenTwoOfThreeLogsAreDamaged() throws Exception {
    try (LogCluster cluster =
        new LogCluster(
                directory,
                3,
                config -> new AtomixLog(withFsync(config), AtomixLogTest.SMALL),
                log -> ((AtomixLog) log).abort())
            .startAll()) {
      for (int i = 0; i < ENTRIES; i++) {
        cluster.leader().propose("entry " + i);
      }
      cluster.awaitConvergence();
      cluster.names().forEach(cluster::kill);
      for (String member : List.of("m1", "m2")) {
        flipBitInLog(member);
        assertThatExceptionOfType(LogRefusedException.class)
            .isThrownBy(() -> cluster.start(member))
            .withMessageContaining("ssyncd-1.log")
            .withMessageContaining("wrong checksum");
      }
      cluster.start("m3");
      for (String member : List.of("m1", "m2")) {
        Files.move(directory.resolve(member), directory.resolve(member + ".damaged"));
        cluster.start(member);
      }
      // The two empty members must not bootstrap a new cluster while the third member has a log.
      cluster.leader();
      cluster.awaitConvergence();
      cluster.leader().propose("after");
      cluster.awaitConvergence();
      assertThat(cluster.node("m1").machine().entries()).hasSize(ENTRIES + 1);
    }
  }
}
