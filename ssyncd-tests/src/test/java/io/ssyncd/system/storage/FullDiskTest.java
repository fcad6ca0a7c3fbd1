package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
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
      // A new member has no log from which it could serve.
      Path early = fillUntilFreeSpaceIs(BOUND_MIB / 2);
      cluster.start().awaitThat("a wait for space", () -> member.hasWarning("disk-full"));
      Files.delete(early);
      cluster.awaitLeader();

      fillUntilFreeSpaceIs(BOUND_MIB * 3 / 2);
      cluster.awaitThat("a warning", () -> member.runCtl("status").stdout().contains("disk-low"));

      Path filler = fillUntilFreeSpaceIs(BOUND_MIB / 2);
      cluster.awaitThat("a paused log", () -> member.hasWarning("disk-full"));
      assertReportsDiskFull(member);

      // A daemon that starts while the disk is full must report the same condition.
      assertThat(member.stop()).isEqualTo(EXIT_SIGTERM);
      member.start();
      cluster.awaitThat("a paused start", () -> member.hasWarning("disk-full"));
      assertReportsDiskFull(member);

      Files.delete(filler);
      cluster.awaitLeader();
      cluster.awaitThat("a healthy node", () -> member.runCtl("health").exitCode() == 0);

      // Fill the disk again, to check that the same process can pause and recover a second time.
      filler = fillUntilFreeSpaceIs(BOUND_MIB / 2);
      cluster.awaitThat("a second pause", () -> member.hasWarning("disk-full"));
      Files.delete(filler);
      cluster.awaitLeader();
    }
  }

  /** On btrfs even an overwrite needs space, so the member may have to restart in its daemon. */
  @Test
  void memberServesFromAFullBtrfs() throws Exception {
    ClusterSpec spec = ClusterSpec.inDirectory(dir).setMemberNames("lb1");
    try (DaemonCluster cluster =
        spec.addConfigLine("cluster.min-free = " + BOUND_MIB + " MiB").build()) {
      TestClusterMember member = cluster.members().get(0);
      data = Files.createDirectories(member.dataDirectory());
      String mount = "truncate -s 256M $0.img && mkfs.btrfs -q $0.img && mount -o loop $0.img $0";
      assumeTrue(
          run("sh", "-c", mount, data.toString()),
          "NOT TESTED: a full btrfs, because none can be mounted");
      cluster.start().awaitLeader();

      // Each request appends an entry, so a write can fail before the periodic check runs.
      String fill =
          "f=$0/filler; : >$f; for n in 64M 8M 1M 64K 4K; do"
              + " while fallocate -o $(stat -c %s $f) -l $n $f; do :; done; done 2>/dev/null";
      Process filler = new ProcessBuilder("sh", "-c", fill, data.toString()).start();
      while (filler.isAlive()) {
        try {
          var unused =
              member.sendRequest(ControlSocketClient.newRequest("clear").put("kind", "haproxy"));
        } catch (IOException restarting) {
          assertThat(member.isAlive()).isTrue();
        }
      }
      awaitPausedLog(cluster, member);

      member.kill();
      member.start();
      awaitPausedLog(cluster, member);

      Files.delete(data.resolve("filler"));
      assertThat(run("sync", "-f", data.toString())).isTrue();
      cluster.awaitLeader();
    }
  }

  private static void awaitPausedLog(DaemonCluster cluster, TestClusterMember member) {
    cluster.awaitThat(
        "a paused log", () -> member.runCtl("status").stdout().contains("member's disk is full"));
  }

  private void assertReportsDiskFull(TestClusterMember member) {
    assertThat(member.runCtl("health").exitCode()).isEqualTo(NO_QUORUM);
    ExternalCommand.ExitCodeAndOutput status = member.runCtl("status");
    assertThat(status.exitCode()).isEqualTo(NO_QUORUM);
    assertThat(status.stdout().replaceAll("\\s+", " "))
        .contains("This member's disk is full")
        .contains("the disk of " + data)
        .contains("(cluster.min-free) is " + BOUND_MIB + " MiB")
        .contains("resumes automatically");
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
