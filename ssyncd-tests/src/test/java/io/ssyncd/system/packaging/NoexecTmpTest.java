package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.SystemdSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Starts the daemon with its temporary directory on a file system that is mounted noexec. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("packaging")
@Timeout(120)
class NoexecTmpTest {
  @TempDir Path dir;
  private Path noexec;

  @BeforeEach
  void mountNoexec() throws Exception {
    noexec = Files.createDirectory(dir.resolve("noexec"));
    assumeTrue("root".equals(System.getProperty("user.name")), "only root can mount");
    ExternalCommand.run(List.of("mount", "-t", "tmpfs", "-o", "noexec", "tmpfs", noexec.toString()))
        .assertSuccess();
  }

  @AfterEach
  void unmount() {
    if ("root".equals(System.getProperty("user.name"))) {
      ExternalCommand.run(List.of("umount", "-l", noexec.toString())).assertSuccess();
    }
  }

  /** jffi falls back to the working directory, which is read-only under the systemd unit. */
  private ClusterSpec withOperatorsJavaOptions() {
    return ClusterSpec.inDirectory(dir)
        .setMemberNames("lb1")
        .setEnvironmentVariable(
            "SSYNCD_JAVA_OPTS", "-Xmx256m -Djava.io.tmpdir=" + noexec + " -Duser.dir=" + noexec);
  }

  @Test
  void loadsNativeCodeFromStateDirectoryDespiteOperatorsJavaOptions() throws Exception {
    String socket = dir.resolve("notify").toString();
    Path state = Files.createDirectory(dir.resolve("state directory"));
    ClusterSpec spec =
        withOperatorsJavaOptions()
            .setEnvironmentVariable("STATE_DIRECTORY", state + ":" + noexec)
            .setEnvironmentVariable("NOTIFY_SOCKET", socket);
    try (SystemdSocket systemd = new SystemdSocket(socket);
        DaemonCluster cluster = spec.build()) {
      cluster.start("lb1");

      assertThat(systemd.receiveUntilDatagramContains("READY=1")).contains("READY=1");
      assertThat(cluster.member("lb1").readDaemonLog()).doesNotContain("noexec.");
    }
  }

  @Test
  void namesNoexecWhenNativeCodeCannotBeLoaded() throws Exception {
    try (DaemonCluster cluster =
        withOperatorsJavaOptions().setEnvironmentVariable("STATE_DIRECTORY", "").build()) {
      cluster.start("lb1");

      String advice = noexec + ", which must be writable and not mounted noexec.";
      cluster.awaitThat(
          "the log names noexec", () -> cluster.member("lb1").readDaemonLog().contains(advice));
    }
  }
}
