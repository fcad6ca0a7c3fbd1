package io.ssyncd.directories.replica;

import static io.ssyncd.directories.replica.LocalCluster.until;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.directories.DirectoryStatus.State;
import io.ssyncd.directories.KeptFile;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The member {@code b} has room for ten files of 1 MiB. */
@Tag("directories")
class TrashEvictionTest extends ClusterFixture {
  @BeforeEach
  void mountSmallDisk() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "mounting needs root");
    b.shell("mount -t tmpfs -o size=10752k small \"$PWD\"");
    a.write("index.html", "x");
    cluster.start();
  }

  @AfterEach
  void unmount() throws Exception {
    b.stop();
    b.shell("! mountpoint -q . || umount -l \"$PWD\"");
  }

  private void upload(String name, int mebibytes) throws Exception {
    a.shell("head -c " + mebibytes + "M /dev/urandom > " + name);
    cluster.awaitEqual();
  }

  private List<String> trash() throws IOException {
    return b.directory.listKept("", false).files().stream()
        .filter(each -> each.member().equals("b"))
        .map(KeptFile::path)
        .toList();
  }

  @Test
  void dropsRepeatedVersionsFirstAndOnlyIfThatMakesRoom() throws Exception {
    b.isolated = true;
    b.shell("head -c 1M /dev/zero > conflict; touch -d 2001-01-01 conflict");
    a.write("conflict", "winner");
    b.isolated = false;
    upload("deleted", 1);
    a.shell("rm deleted");
    for (int i = 0; i < 4; i++) {
      upload("log", 1);
    }
    a.shell("head -c 9M /dev/urandom > huge");
    b.awaitState(State.FULL);
    assertThat(trash()).containsExactly("deleted", "log", "log", "log");
    a.shell("rm huge");

    upload("first", 6);
    assertThat(trash()).containsExactly("deleted", "log");
    upload("second", 1);
    assertThat(trash()).containsExactly("deleted");
    upload("third", 1);
    assertThat(trash()).isEmpty();
    until(() -> b.status().trashDropped() == 4 && b.status().trashDroppedRecently());

    assertThat(a.directory.emptyTrash("").count()).isGreaterThanOrEqualTo(4);
    assertThat(kept(false)).isEmpty();
    assertThat(kept(true)).isNotEmpty();
  }

  @Test
  void aRestoreDropsNoneOfItsOwnFiles() throws Exception {
    a.shell("mkdir d; for i in 1 2 3 4 5 6 7 8 9; do head -c 1M /dev/urandom > d/$i; done");
    cluster.awaitEqual();
    a.shell("rm -r d");
    cluster.awaitEqual();
    for (int i = 1; i <= 9; i++) {
      assertThat(a.directory.restore("d/" + i, "", Instant.EPOCH).count()).isOne();
      cluster.awaitEqual();
    }
    assertThat(b.status().trashDropped()).isZero();
  }

  @Test
  void givesWayToLocalWrites() throws Exception {
    b.stop();
    cluster.minFreePercent = 20;
    b.start();
    upload("log", 3);
    upload("log", 3);
    b.shell("head -c 4M /dev/urandom > local");
    until(() -> trash().isEmpty());
    cluster.awaitEqual();
  }

  @Test
  void givesWayWhenTheInodesRunOut() throws Exception {
    b.stop();
    b.shell("mount -o remount,nr_inodes=200 \"$PWD\"");
    cluster.minFreePercent = 30;
    b.start();
    for (int i = 0; i < 5; i++) {
      a.shell("for n in $(seq 40); do echo " + i + " $n > $n; done");
      cluster.awaitEqual();
    }
    until(() -> b.status().trashDropped() > 0);
  }

  @Test
  void keepsTheFilesThatASnapshotHolds() throws Exception {
    assumeTrue(
        Files.readString(Path.of("/proc/filesystems")).contains("btrfs")
            && ExternalCommand.findExecutable("mkfs.btrfs").isPresent(),
        "btrfs is not available");
    unmount();
    b.shell(
        "rm -r ../data; truncate -s 128M ../disk; mkfs.btrfs -qM ../disk; mount -o loop ../disk"
            + " \"$PWD\"");
    cluster.minFreePercent = 70;
    b.start();
    upload("log", 8);
    upload("log", 8);
    b.shell("btrfs subvolume snapshot -r . .ssyncd/snapshot");
    long spare = b.root.toFile().getUsableSpace() - b.root.toFile().getTotalSpace() / 100 * 70;
    a.shell("head -c " + (spare + (2 << 20)) + " /dev/urandom > big");
    b.awaitState(State.FULL);
    assertThat(trash()).containsExactly("log");

    b.shell("btrfs subvolume delete -c .ssyncd/snapshot; btrfs filesystem sync .");
    cluster.awaitEqual();
    assertThat(trash()).isEmpty();
  }
}
