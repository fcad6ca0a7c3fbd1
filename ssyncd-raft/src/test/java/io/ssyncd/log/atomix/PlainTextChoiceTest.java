package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.log.Audience;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.RecordingListener;
import io.ssyncd.log.RecordingMachine;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.SyncNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PlainTextChoiceTest {
  @TempDir Path dir;

  private LogConfig undecided() {
    return new LogConfig(
        "a",
        dir.resolve("data/log"),
        "test",
        new TreeMap<>(Map.of("a", new LogConfig.MemberAddress("127.0.0.1", 7777))));
  }

  @Test
  void refusesToStartWithoutAChoiceAndCreatesNoFile() {
    assertThatExceptionOfType(LogRefusedException.class)
        .isThrownBy(
            () -> new AtomixLog(undecided()).start(new RecordingMachine(), new RecordingListener()))
        .withMessageContainingAll("withTls", "withPlainText");
    try (SyncNode node =
        SyncNode.create(
            new NodeConfig(dir.resolve("data"), undecided(), List.of()), AtomixLog::new)) {
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(node::start)
          .withMessageContaining("withPlainText");
    }
    assertThat(dir).isEmptyDirectory();
  }

  @Test
  void acceptsEachChoice() throws Exception {
    Path file = Files.writeString(dir.resolve("key"), "k".repeat(40));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    SharedKey key = SharedKey.read(file);
    for (LogConfig config :
        List.of(
            undecided().withPlainText().withAllow(List.of()).withAudience(Audience.PROGRAMMER),
            undecided().withTls(TlsFiles.in(dir, "a")),
            undecided().withKey(key),
            undecided().withPairing(new LogConfig.Pairing(Optional.of(key), false)))) {
      new AtomixLog(config).checkBeforeStart();
    }
  }
}
