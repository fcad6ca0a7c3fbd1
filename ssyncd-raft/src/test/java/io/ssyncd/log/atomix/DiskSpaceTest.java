package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.Role;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests full and frozen file systems. With plain Atomix, a leader whose disk is full hangs and
 * keeps its leadership.
 */
@Tag("raft")
class DiskSpaceTest {
  private static final int MIB = 1024 * 1024;
  private static final int DISK_MIB = 24;

  @TempDir Path directory;
  private Path mountPoint;

  @BeforeEach
  void mount() throws Exception {
    mountPoint = Files.createDirectory(directory.resolve("m1"));
    assumeTrue(
        run("mount", "-t", "tmpfs", "-o", "size=" + DISK_MIB + "m", "tmpfs", mountPoint.toString()),
        "NOT TESTED: a full disk, for a small file system cannot be mounted without root");
  }

  @AfterEach
  void unmount() throws Exception {
    boolean unused = run("umount", "-l", mountPoint.toString());
  }

  @Test
  void namesAFileSystemThatReportsNoSize() throws Exception {
    Path ramfs = Files.createDirectory(mountPoint.resolve("ramfs"));
    assertThat(run("mount", "-t", "ramfs", "ramfs", ramfs.toString())).isTrue();
    FreeSpace space = new FreeSpace(ramfs, MIB);

    assertThat(space.describeFreeAndRequiredSpace(space.measure().freeBytes()))
        .contains("reports no size");
    assertThat(new FreeSpace(mountPoint, MIB).describeFreeAndRequiredSpace(0))
        .contains("has 0 MiB free");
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

  private void mountExt4() throws Exception {
    String image = directory.resolve("ext4.img").toString();
    unmount();
    assumeTrue(
        run("mkfs.ext4", "-q", image, "256M")
            && run("mount", "-o", "loop", image, mountPoint.toString()),
        "NOT TESTED: a frozen or full ext4, because no loop device can be mounted");
    Files.delete(mountPoint.resolve("lost+found"));
  }

  @Test
  void idleMemberNoticesAFrozenFileSystem() throws Exception {
    mountExt4();
    try (LogCluster cluster = cluster(MIB).startAll()) {
      Node member = cluster.node("m1");
      AtomicLong index = new AtomicLong();
      await()
          .atMost(LogCluster.TIMEOUT)
          .during(Duration.ofSeconds(1))
          .until(
              member.log()::status,
              now -> index.getAndSet(now.commitIndex()) == now.commitIndex() && now.quorum());

      assertThat(run("fsfreeze", "--freeze", mountPoint.toString())).isTrue();
      try {
        await().atMost(LogCluster.TIMEOUT).until(() -> !member.log().status().quorum());
      } finally {
        assertThat(run("fsfreeze", "--unfreeze", mountPoint.toString())).isTrue();
      }
      await().atMost(LogCluster.TIMEOUT).until(() -> member.log().status().quorum());
    }
  }

  @Test
  void stoppedMemberKeepsNoFileOpen() throws Exception {
    try (LogCluster cluster = cluster(MIB).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.kill("m1");
      await().atMost(LogCluster.TIMEOUT).until(() -> run("umount", mountPoint.toString()));
    }
  }

  private LogCluster cluster(long minFreeBytes) throws IOException {
    return new LogCluster(
        directory,
        3,
        config ->
            new AtomixLog(
                config,
                AtomixLogTest.SMALL.withMinFreeBytes(minFreeBytes),
                (from, to) -> true,
                new SegmentFileSyncer(config.directory(), LogFiles.PREFIX)),
        log -> ((AtomixLog) log).abort());
  }

  /** Fills the disk until only the given number of MiB is free, and returns the filler file. */
  private Path fillDiskLeavingFree(int mebibytes) throws IOException {
    Path filler = mountPoint.resolve("filler");
    try (RandomAccessFile file = new RandomAccessFile(filler.toFile(), "rw")) {
      file.seek(file.length());
      byte[] chunk = new byte[4096];
      while (Files.getFileStore(mountPoint).getUsableSpace() > mebibytes * (long) MIB) {
        file.write(chunk);
      }
    } catch (IOException e) {
      if (mebibytes > 0) {
        throw e;
      }
    }
    return filler;
  }

  @Test
  void leaderHandsOverAndHaltsWhenDiskFills() throws Exception {
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      Node full = cluster.node("m1");
      full.log().transfer("m1").get(10, TimeUnit.SECONDS);
      full.propose("one");
      assertThat(full.log().warnings()).isEmpty();

      fillDiskLeavingFree(12);
      await().atMost(LogCluster.TIMEOUT).until(() -> !full.log().warnings().isEmpty());
      assertThat(full.log().warnings().get(0).text())
          .contains(mountPoint.toString())
          .contains("cluster.min-free", "8 MiB");
      full.propose("two");

      Path filler = fillDiskLeavingFree(6);
      await().atMost(LogCluster.TIMEOUT).until(() -> full.listener().haltReason() != null);
      assertThat(full.listener().haltReason())
          .contains(mountPoint.toString())
          .contains("cluster.min-free", "8 MiB")
          .contains("free some disk space");
      await().atMost(LogCluster.TIMEOUT).until(() -> full.log().status().role() == Role.INACTIVE);
      cluster.kill("m1");
      cluster.leader().propose("three");

      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> cluster.start("m1"))
          .withMessageContaining(mountPoint.toString())
          .withMessageContainingAll("cluster.min-free", "8 MiB");
      Files.delete(filler);
      Node again = cluster.start("m1");
      cluster.awaitConvergence();
      assertThat(again.machine().entries()).containsExactly("one", "two", "three");
    }
  }

  /** The disk is filled again after each round, as by uploads that take whatever is freed. */
  @ParameterizedTest
  @ValueSource(strings = {"tmpfs", "ext4", "no inodes"})
  void reserveCarriesTheLogThroughSegmentsSnapshotsAndRestarts(String disk) throws Exception {
    if (disk.equals("ext4")) {
      mountExt4();
    } else {
      assertThat(run("mount", "-o", "remount,size=160m,nr_inodes=300", mountPoint.toString()))
          .isTrue();
    }
    Callable<?> fill =
        () ->
            run(
                "sh",
                "-c",
                disk.equals("no inodes")
                    ? "cd $0; seq -f $$-%g 300 | xargs touch"
                    : "dd if=/dev/zero bs=4k >>$0/filler",
                mountPoint.toString());
    DiskReserve reserve = new DiskReserve(mountPoint);
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      for (int i = 0; i < 120; i++) {
        reserve.grow(file -> Files.write(file, new byte[DiskReserve.FILE_BYTES]));
      }
      for (int round = 0; round < 30; round++) {
        fill.call();
        cluster.leader().propose(round + "x".repeat(100_000));
      }
      fill.call();
      cluster.node("m1").log().snapshot().get(30, TimeUnit.SECONDS);
      assertThat(cluster.node("m1").listener().haltReason()).isNull();

      // The member restarts from its own snapshot, and then receives the leader's.
      cluster.stop("m1");
      for (int round = 0; round < 25; round++) {
        cluster.leader().propose(round + "y".repeat(100_000));
      }
      cluster.leader().log().snapshot().get(30, TimeUnit.SECONDS);
      fill.call();
      Node restarted = cluster.start("m1");
      cluster.leader().propose("last");
      cluster.awaitConvergence();
      assertThat(restarted.listener().haltReason()).isNull();
      assertThat(restarted.machine().entries().size()).isEqualTo(56);
      assertThat(reserve.bytes()).isBetween(60L * MIB, 119L * MIB);
    }
  }

  @Test
  void suddenlyFullDiskHaltsMemberWithoutCrashingJvm() throws Exception {
    try (LogCluster cluster = cluster(0).startAll()) {
      Node full = cluster.node("m1");
      full.propose("one");
      fillDiskLeavingFree(0);
      byte[] large = new byte[100_000];
      await()
          .atMost(LogCluster.TIMEOUT)
          .until(
              () -> {
                cluster.node("m2").log().propose(large).get(10, TimeUnit.SECONDS);
                return full.listener().haltReason() != null;
              });
      assertThat(full.listener().haltReason()).contains("cannot write", "No space left");
      Files.delete(mountPoint.resolve("filler"));
      cluster.kill("m1");
      cluster.start("m1");
      cluster.awaitConvergence();
    }
  }
}
