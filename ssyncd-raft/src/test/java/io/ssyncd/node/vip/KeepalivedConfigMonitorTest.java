package io.ssyncd.node.vip;

import static io.ssyncd.node.vip.RecordedKeepalived.TRACK_FILE;
import static io.ssyncd.node.vip.RecordedKeepalived.settings;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeepalivedConfigMonitorTest {
  private static final KeepalivedReport CHECKED =
      new KeepalivedReport("router ID 51 with 10.0.0.100", null, false);

  private final RecordedKeepalived keepalived = new RecordedKeepalived();
  private KeepalivedConfigMonitor monitor = monitorFor(null);
  private long seconds;

  private KeepalivedConfigMonitor monitorFor(@Nullable String trackFile) {
    return new KeepalivedConfigMonitor(
        settings(trackFile, "10.0.0.100"), keepalived, keepalived, Path.of("unused"));
  }

  private void pollFor(int duration) {
    for (int i = 0; i < duration; i++) {
      monitor.poll(TimeUnit.SECONDS.toNanos(seconds++), List.of());
    }
  }

  @Test
  void requestsADumpOnlyAfterAReload() {
    pollFor(100);
    assertThat(keepalived.requests).hasValue(1);
    keepalived.reload(keepalived.dump);
    pollFor(3 * 3600);
    assertThat(keepalived.requests).hasValue(2);
  }

  @Test
  void dropsTheVerdictAndBacksOffIfAReloadedKeepalivedWritesNoDump() {
    pollFor(1);
    keepalived.reload(null);
    pollFor(3600);
    assertThat(monitor.verdict()).isNull();
    assertThat(monitor.report(false)).isEqualTo(new KeepalivedReport(null, "no dump", false));
    assertThat(keepalived.requests).hasValue(1 + 7);

    keepalived.reload(RecordedKeepalived.text());
    pollFor(1);
    assertThat(monitor.report(false)).isEqualTo(CHECKED);
  }

  @Test
  void isUnavailableUntilTheStartupDelayHasPassed() {
    keepalived.reload(
        RecordedKeepalived.text().replaceFirst("\n", "\n vrrp_startup_delay = 5.5\n"));
    pollFor(6);
    assertThat(monitor.readiness().reason()).contains("vrrp_startup_delay");
    pollFor(1);
    assertThat(monitor.readiness().isProblem()).isFalse();
  }

  @Test
  void signalsNothingWhileTheNamespaceHasNoVrrpSocket() {
    keepalived.sockets = Set.of();
    pollFor(10);
    assertThat(keepalived.requests).hasValue(0);
    assertThat(monitor.report(false).uncheckedReason()).contains("does not run");
  }

  @Test
  void recognisesTheTrackFileThroughASymbolicLink(@TempDir Path directory) throws IOException {
    Path file = Files.createDirectory(directory.resolve("run")).toRealPath().resolve("ready");
    Path link = Files.createSymbolicLink(directory.resolve("var-run"), Path.of("run"));
    keepalived.reload(RecordedKeepalived.text().replace(TRACK_FILE, file.toString()));
    monitor = monitorFor(link.resolve("ready").toString());
    pollFor(1);
    assertThat(monitor.report(false).summary()).isEqualTo(CHECKED.summary());
    Files.writeString(file, "0");
    pollFor(1);
    assertThat(monitor.report(false).summary()).isEqualTo(CHECKED.summary());
  }
}
