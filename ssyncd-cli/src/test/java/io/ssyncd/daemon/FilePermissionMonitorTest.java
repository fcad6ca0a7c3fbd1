package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.settings.internal.SettingsFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FilePermissionMonitorTest {
  @TempDir Path dir;

  private static Path setMode(int mode, Path file) throws IOException {
    return Files.setAttribute(file, "unix:mode", mode);
  }

  private List<String> warnings() throws Exception {
    Path file =
        Files.writeString(
            dir.resolve("ssyncd.conf"),
            """
            ssyncd {
              node = lb1
              data-dir = "%1$s/data"
              cluster {
                tls { enabled = false }
                members { lb1 { address = "127.0.0.1:7777" } }
              }
              http.farms.f1.config = "%1$s/pound/f1.cfg"
              hooks.any = "%1$s/hook"
              promotion { track-file = "%1$s/run/ready", notify-fifo = "%1$s/run/fifo" }
            }
            """
                .formatted(dir));
    return FilePermissionMonitor.forConfigCheck(SettingsFile.read(file), file).warnings().stream()
        .map(each -> each.code() + " " + each.text())
        .toList();
  }

  @Test
  void warnsOncePerWorldWritableDirectoryAndSuggestsFix() throws Exception {
    setMode(0755, Files.createFile(dir.resolve("hook")));
    Path run = Files.createDirectory(dir.resolve("run"));
    Files.createFile(run.resolve("ready"));
    Path pound = Files.createDirectory(dir.resolve("pound"));
    assertThat(warnings()).isEmpty();

    setMode(01777, run);
    setMode(0777, pound);
    assertThat(warnings())
        .containsExactly(
            "others-can-change http.farms.f1.config: every user can write to "
                + pound
                + "; to fix this: chmod o-w "
                + pound,
            "others-can-change promotion.notify-fifo, the directory of promotion.notify-fifo, the"
                + " directory of promotion.track-file: every user can write to "
                + run
                + "; to fix this: use a directory that only root can write to");
  }
}
