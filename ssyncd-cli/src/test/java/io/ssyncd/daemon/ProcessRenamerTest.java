package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class ProcessRenamerTest {
  @Test
  @EnabledOnOs(OS.LINUX)
  void setsProcessNameInProcComm() throws IOException {
    Path comm = Path.of("/proc", Long.toString(ProcessHandle.current().pid()), "comm");
    String before = Files.readString(comm).strip();
    try {
      ProcessRenamer.renameCurrentProcess("ssyncd");
      assertThat(Files.readString(comm)).isEqualTo("ssyncd\n");
    } finally {
      ProcessRenamer.renameCurrentProcess(before);
    }
  }

  /**
   * On kernels before 5.15, the daemon starts a companion process named ssyncd, so that keepalived
   * sees a process with that name start.
   */
  @Test
  @EnabledOnOs(OS.LINUX)
  void startsKeepalivedMarkerProcessOnlyOnOldKernels(@TempDir Path directory) throws Exception {
    for (String recent : List.of("5.15.0-91-generic", "6.1.0-18-amd64", "10.0")) {
      assertThat(
              ProcessRenamer.startHelperProcessForKeepalived(recent, directory.resolve("ssyncd")))
          .as(recent)
          .isNull();
    }
    for (String old : List.of("5.10.0-28-amd64", "4.18.0-553.el8_10.x86_64")) {
      Process companion =
          ProcessRenamer.startHelperProcessForKeepalived(old, directory.resolve("ssyncd"));
      Path comm = Path.of("/proc", Long.toString(companion.pid()), "comm");
      await().atMost(30, TimeUnit.SECONDS).until(() -> Files.readString(comm).equals("ssyncd\n"));
      // Closing the companion's standard input simulates the daemon's exit, including by kill -9.
      companion.getOutputStream().close();
      assertThat(companion.waitFor(30, TimeUnit.SECONDS)).isTrue();
    }
  }

  @Test
  void rejectsEmptyOrTooLongProcessName() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ProcessRenamer.renameCurrentProcess("sixteen bytes ab"));
    assertThatIllegalArgumentException().isThrownBy(() -> ProcessRenamer.renameCurrentProcess(""));
  }
}
