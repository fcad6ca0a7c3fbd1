package io.ssyncd.system.security;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that only the daemon's user can access its data files, regardless of the umask and the
 * directory's initial mode.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("security")
class DataDirectoryPermissionsTest {
  private static final List<String> UMASK = List.of("sh", "-c", "umask 000; exec \"$@\"", "sh");

  @TempDir Path dir;

  @Test
  void dataFilesArePrivateDespiteUmaskZeroAndWorldReadableDirectory() throws Exception {
    try (DaemonCluster cluster = ClusterSpec.inDirectory(dir).setMemberNames("lb1").build()) {
      TestClusterMember member = cluster.members().get(0);
      Files.createDirectories(member.dataDirectory());
      Files.setAttribute(member.dataDirectory(), "unix:mode", 0755);
      Path log = dir.resolve("open.log");
      try (DaemonProcess daemon = DaemonProcess.start(UMASK, member.configFile(), Map.of(), log)) {
        cluster.awaitThat(
            "it leads", () -> member.runCtl("show", "mode").stdout().equals("master\n"));

        assertThat(
                ExternalCommand.run(
                        List.of("find", member.dataDirectory() + "/log", "-name", "*.log"))
                    .assertSuccess()
                    .stdout())
            .isNotEmpty();
        assertThat(
                ExternalCommand.run(List.of("find", "" + member.dataDirectory(), "-perm", "/077"))
                    .stdout())
            .isEmpty();
        assertThat(daemon.readLog())
            .containsOnlyOnce("could access " + member.dataDirectory() + " (mode 755)");
        assertThat(member.keepalivedTrackFile())
            .satisfies(file -> assertThat(mode(file)).isEqualTo(0644));
      }
    }
  }

  private static int mode(Path file) throws java.io.IOException {
    return (int) Files.getAttribute(file, "unix:mode") & 07777;
  }
}
