package io.ssyncd.daemon.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.daemon.control.api.ExitCode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DetachedDaemonLauncherTest {
  @TempDir Path dir;
  private final ByteArrayOutputStream err = new ByteArrayOutputStream();

  private DetachedDaemonLauncher background() {
    return new DetachedDaemonLauncher(
        dir.resolve("s"),
        dir.resolve("ssyncd.log"),
        true,
        new PrintStream(err, true, StandardCharsets.UTF_8));
  }

  @Test
  void failedStartPrintsAndDeletesStartupLog() throws IOException {
    Path startupLog = Files.writeString(dir.resolve("ssyncd.log.start"), "no key\n");
    background().printAndDeleteStartupOutput(startupLog, false);
    assertThat(err.toString(StandardCharsets.UTF_8)).isEqualTo("no key\n");
    assertThat(startupLog).doesNotExist();
  }

  /**
   * With a log file in /tmp, any user could otherwise plant a symbolic link and make root truncate
   * an arbitrary file.
   */
  @Test
  void refusesLogSymlinkOwnedByAnotherUser() throws Exception {
    Path victim = Files.writeString(dir.resolve("victim"), "untouched");
    Path link = Files.createSymbolicLink(dir.resolve("ssyncd.log.start"), victim);
    DetachedDaemonLauncher.ensureLogFileExists(link);
    DetachedDaemonLauncher.ensureLogFileExists(dir.resolve("ssyncd.log"));
    assertThat(dir.resolve("ssyncd.log")).isEmptyFile();

    assumeTrue(
        Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0),
        "needs root to give a link away");
    Files.setAttribute(link, "unix:uid", 65534, LinkOption.NOFOLLOW_LINKS);
    assertThatThrownBy(() -> DetachedDaemonLauncher.ensureLogFileExists(link))
        .hasMessageContaining(link + " is a symbolic link");
    assertThat(background().start()).isEqualTo(ExitCode.CANNOT_CREATE);
    assertThat(err.toString(StandardCharsets.UTF_8)).contains(link.toString(), "user nobody");
    assertThat(victim).hasContent("untouched");
  }

  @Test
  void doesNotDeleteOversizedOrPreexistingStartupLog() throws IOException {
    Path startupLog = Files.writeString(dir.resolve("ssyncd.log.start"), "x".repeat(100_000));
    background().printAndDeleteStartupOutput(startupLog, false);
    assertThat(startupLog).hasSize(100_000);
    Files.writeString(startupLog, "it runs already\n");
    background().printAndDeleteStartupOutput(startupLog, true);
    assertThat(startupLog).exists();
  }
}
