package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.runtime.MemberRuntime;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the heartbeat file together with the check script that keepalived runs on it. */
class HeartbeatFileTest {
  @TempDir Path directory;

  private static int runCheckScript(Path file) throws Exception {
    return new ProcessBuilder("/bin/sh", "../deploy/keepalived/ssyncd-alive", file.toString())
        .inheritIO()
        .start()
        .waitFor();
  }

  @Test
  void keepalivedCheckScriptFailsOnlyForStaleHeartbeat() throws Exception {
    Path file = directory.resolve("ready.alive");
    HeartbeatFile heartbeat =
        new HeartbeatFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file);
    heartbeat.writeHeartbeat();
    long beat = Long.parseLong(Files.readString(file).strip());

    // Date the heartbeat an hour ahead, so that the result does not depend on the speed of this
    // test.
    Files.writeString(file, (beat + 360_000) + "\n");
    assertThat(runCheckScript(file)).isZero();
    Files.writeString(file, (beat - 100) + "\n");
    assertThat(runCheckScript(file)).as("reaches the limit while the check waits").isOne();
    Files.writeString(file, "garbage\n");
    assertThat(runCheckScript(file)).isZero();

    heartbeat.close();
    heartbeat.writeHeartbeat();
    assertThat(file).doesNotExist();
    assertThat(runCheckScript(file)).isZero();
  }

  @Test
  void deletesHeartbeatFileIfItCannotBeRewritten() throws Exception {
    Path file = directory.resolve("ready.alive");
    HeartbeatFile heartbeat =
        new HeartbeatFile(MemberRuntime.system(), KeepalivedFiles.ON_DISK, file);
    heartbeat.writeHeartbeat();
    Files.createDirectory(directory.resolve(".ready.alive.next"));
    heartbeat.writeHeartbeat();
    assertThat(file).doesNotExist();
  }
}
