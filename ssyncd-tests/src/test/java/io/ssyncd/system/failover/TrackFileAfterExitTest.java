package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.keepalived.VipCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests how the systemd unit's ExecStopPost command updates the keepalived track file after the
 * daemon exits.
 */
class TrackFileAfterExitTest {
  @TempDir Path dir;

  @Test
  void systemdStopHookLeavesNegativeTrackValueUnchanged() throws IOException {
    Path ready = Files.writeString(dir.resolve("ready"), "-254\n");

    VipCluster.runExecStopPostOnTrackFile(ready);

    assertThat(ready).hasContent("-254");
  }

  @Test
  void systemdStopHookResetsTrackFileOfKilledLeader() throws IOException {
    Path ready = Files.writeString(dir.resolve("ready"), "100\n");
    Files.writeString(dir.resolve("ready.stopped"), "0\n");

    VipCluster.runExecStopPostOnTrackFile(ready);

    assertThat(ready).hasContent("0");
  }
}
