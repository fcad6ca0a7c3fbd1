package io.ssyncd.system.directories;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.space.DiskReserve;
import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.SimulatedDatasetHost;
import io.ssyncd.testkit.TestClusterMember;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests a member whose Raft log shares a btrfs with its uploads. The cluster has two voters, so it
 * commits nothing if that member halts.
 */
@Tag("directories")
@ExtendWith(ShowsLogsOnFailure.class)
class FullBtrfsTest {
  private static final int SESSIONS = 2_000;

  @TempDir Path dir;

  @Test
  void replicatesSessionsAndRestartsAfterUploadsFilledTheDisk() {
    SimulatedDatasetHost.unavailableReason().ifPresent(Assumptions::abort);
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1", "lb2")
            .enableTls()
            .addFarm("f1", Farms.LONG_TTL)
            .addConfigLine("data.port = 7778")
            .addConfigLine("cluster.min-free = 30 MiB")
            .addMemberConfigLine("lb1", uploadsIn("uploads"))
            .addMemberConfigLine("lb2", uploadsIn("disk/uploads"))
            .setMemberEnvironmentVariable("lb2", "STATE_DIRECTORY", dir + "/disk");
    shell("truncate -s 400M image; mkfs.btrfs -q image; mkdir disk; mount -o loop image disk");
    try (DaemonCluster cluster = spec.build()) {
      shell("mkdir uploads disk/uploads");
      TestClusterMember full = cluster.member("lb2");
      full.replaceInConfigFile(full.dataDirectory().toString(), dir + "/disk/data");
      cluster.startPounds().start().awaitLeader();
      DiskReserve reserve = new DiskReserve(dir.resolve("disk/data/log"));
      cluster.awaitThat("a reserve", () -> reserve.bytes() > 80 << 20);
      assertThat(shell("lsattr -d disk/data/log | cut -d' ' -f1")).contains("C");

      fillDisk();
      cluster.awaitThat("a warning", () -> full.hasWarning("disk-low"));
      replicateSessions(cluster, 1);
      fillDisk();
      replicateSessions(cluster, 2);

      // The other member's restart makes this one store a new term and vote.
      cluster.member("lb1").stop();
      fillDisk();
      cluster.start();
      replicateSessions(cluster, 3);

      full.stop();
      fillDisk();
      cluster.start();
      replicateSessions(cluster, 4);
      assertThat(full.readDaemonLog()).doesNotContain("log is paused", "halted");
    } finally {
      shell("umount -l disk");
    }
  }

  private String uploadsIn(String path) {
    return "directories.sets.uploads.path = \"%s\"".formatted(dir.resolve(path));
  }

  /** The sync frees the blocks that copy-on-write has replaced, so that those are taken too. */
  private void fillDisk() {
    shell(
        "for size in 1M 4k 4k; do ! dd if=/dev/zero bs=$size >>disk/uploads/huge;"
            + " sync -f disk; done");
  }

  private static void replicateSessions(DaemonCluster cluster, int round) {
    cluster.awaitLeader().pound("f1").simulateClientRequests(round + "-", SESSIONS);
    cluster.awaitSessionCount("f1", round * SESSIONS);
  }

  private String shell(String script) {
    return ExternalCommand.run(dir, List.of("sh", "-ec", script)).assertSuccess().stdout();
  }
}
