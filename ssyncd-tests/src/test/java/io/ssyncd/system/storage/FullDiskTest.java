package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a real daemon on a small disk that fills up. The daemon must warn, pause until space is
 * freed, and report the reason.
 */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
@Tag("short")
class FullDiskTest {
  private static final int NO_QUORUM = 2;
  private static final int EXIT_SIGTERM = 143;
  private static final int DISK_MIB = 160;
  private static final int BOUND_MIB = 40;

  @TempDir Path dir;
  private Path data;

  @AfterEach
  void unmount() throws Exception {
    if (data != null) {
      boolean unused = run("umount", "-l", data.toString());
    }
  }

  @Test
  void memberWithFullDiskWarnsAndPausesUntilSpaceIsFreed() throws Exception {
    ClusterSpec spec = ClusterSpec.inDirectory(dir).setMemberNames("lb1");
    try (DaemonCluster cluster =
        spec.addConfigLine("cluster.min-free = " + BOUND_MIB + " MiB").build()) {
      TestClusterMember member = cluster.members().get(0);
      data = Files.createDirectories(member.dataDirectory());
      assumeTrue(
          run("mount", "-t", "tmpfs", "-o", "size=" + DISK_MIB + "m", "tmpfs", data.toString()),
          "NOT TESTED: a full disk, for a small file system cannot be mounted without root");
      cluster.start().awaitLeader();

      fillUntilFreeSpaceIs(BOUND_MIB * 3 / 2);
      cluster.awaitThat("a warning", () -> member.runCtl("status").stdout().contains("disk-low"));

      Path filler = fillUntilFreeSpaceIs(BOUND_MIB / 2);
      cluster.awaitThat("a node that has stopped", () -> member.hasWarning("disk-full"));
      assertReportsDiskFull(member);

      // A daemon that starts while the disk is full must report the same condition.
      assertThat(member.stop()).isEqualTo(EXIT_SIGTERM);
      member.start();
      cluster.awaitThat("a node that does not start", () -> member.hasWarning("disk-full"));
      assertReportsDiskFull(member);

      Files.delete(filler);
      cluster.awaitLeader();
      cluster.awaitThat("a healthy node", () -> member.runCtl("health").exitCode() == 0);

      // Fill the disk again, to check that the same process can pause and recover a second time.
      filler = fillUntilFreeSpaceIs(BOUND_MIB / 2);
      cluster.awaitThat("a node that has stopped again", () -> member.hasWarning("disk-full"));
      Files.delete(filler);
      cluster.awaitLeader();
    }
  }

  private void assertReportsDiskFull(TestClusterMember member) {
    assertThat(member.runCtl("health").exitCode()).isEqualTo(NO_QUORUM);
    ExternalCommand.ExitCodeAndOutput status = member.runCtl("status");
    assertThat(status.exitCode()).isEqualTo(NO_QUORUM);
    assertThat(status.stdout().replaceAll("\\s+", " "))
        .contains("is not participating in its cluster")
        .contains("the disk of " + data)
        .contains("(cluster.min-free) is " + BOUND_MIB + " MiB")
        .contains("rejoins automatically");
  }

  private Path fillUntilFreeSpaceIs(int mebibytes) throws IOException {
    Path filler = data.resolve("filler");
    try (RandomAccessFile file = new RandomAccessFile(filler.toFile(), "rw")) {
      file.seek(file.length());
      byte[] chunk = new byte[256 * 1024];
      while (Files.getFileStore(data).getUsableSpace() > mebibytes * 1024L * 1024L) {
        file.write(chunk);
      }
    }
    return filler;
  }

  private static boolean run(String... command) throws Exception {
    Process process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    assertThat(process.waitFor(20, TimeUnit.SECONDS)).isTrue();
    return process.exitValue() == 0;
  }
}
