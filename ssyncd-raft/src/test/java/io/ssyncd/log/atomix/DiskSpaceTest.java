package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.log.LogCluster;
import io.ssyncd.log.LogCluster.Node;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.atomix.disk.AcknowledgedIndexFile;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.SegmentFiles;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.disk.VoteLedger;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.SegmentFileSyncer;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.space.DiskReserve;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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
  void leaderHandsOverAndPausesUntilSpaceReturns() throws Exception {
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
      awaitPause(full);
      assertThat(full.log().warnings())
          .singleElement()
          .satisfies(warning -> assertThat(warning.code()).isEqualTo("disk-full"))
          .extracting(LogWarning::text, STRING)
          .contains(mountPoint.toString(), "cluster.min-free", "8 MiB", "when 10 MiB are free");
      cluster.leader().propose("three");
      assertThatThrownBy(() -> full.propose("refused")).hasMessageContaining("is paused");
      assertThatThrownBy(() -> cluster.leader().log().transfer("m1").get(10, TimeUnit.SECONDS))
          .hasMessageContaining("is paused");
      assertThatThrownBy(() -> full.log().snapshot().get(10, TimeUnit.SECONDS))
          .hasMessageContaining("is full");
      assertThat(full.machine().entries()).containsExactly("one", "two");
      assertRequestsWorkBothWays(full, cluster.node("m2"));

      Files.delete(filler);
      cluster.awaitConvergence();
      assertThat(full.machine().entries()).containsExactly("one", "two", "three");
      assertLeadsAgain(full);
    }
  }

  private static void awaitPause(Node member) {
    await()
        .atMost(LogCluster.TIMEOUT)
        .until(() -> member.log().isPaused() && member.log().status().leader() == null);
    assertThat(member.log().status().quorum()).isFalse();
  }

  private static void assertRequestsWorkBothWays(Node one, Node other) {
    for (Node member : List.of(one, other)) {
      member.log().answer((from, request) -> CompletableFuture.completedFuture(request));
    }
    byte[] request = {42};
    await()
        .atMost(LogCluster.TIMEOUT)
        .ignoreExceptions()
        .untilAsserted(
            () -> {
              assertThat(one.log().ask(other.name(), request).get()).isEqualTo(request);
              assertThat(other.log().ask(one.name(), request).get()).isEqualTo(request);
              assertThat(one.log().members()).allMatch(LogMember::reachable);
              assertThat(other.log().members()).allMatch(LogMember::reachable);
            });
  }

  private static void assertLeadsAgain(Node member) throws Exception {
    await().atMost(LogCluster.TIMEOUT).until(() -> member.log().status().quorum());
    member.log().transfer(member.name()).get(10, TimeUnit.SECONDS);
    member.propose("resumed");
    assertThat(member.listener().haltReason()).isNull();
  }

  @ParameterizedTest
  @ValueSource(strings = {"tmpfs", "ext4"})
  void memberStartsFromItsLogWithoutAFreeBlock(String disk) throws Exception {
    if (disk.equals("ext4")) {
      mountExt4();
    }
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.node("m1").log().snapshot().get(30, TimeUnit.SECONDS);
      cluster.leader().propose("two");
      cluster.awaitConvergence();
      cluster.kill("m1");
      takeEveryBlock();
      cluster.leader().propose("three");

      Node full = cluster.start("m1");
      awaitPause(full);
      assertThat(full.machine().entries()).containsExactly("one", "two");
      assertRequestsWorkBothWays(full, cluster.node("m2"));

      Files.delete(mountPoint.resolve("filler"));
      cluster.awaitConvergence();
      assertLeadsAgain(full);
    }
  }

  /** Erasing the incomplete write needs blocks, as every overwrite does on btrfs. */
  @Test
  void memberStartsWithAnIncompleteWriteAndWithoutAFreeBlock() throws Exception {
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      cluster.leader().propose("one");
      cluster.awaitConvergence();
      cluster.kill("m1");
      Path segment = SegmentFiles.segmentPath(mountPoint, LogFiles.PREFIX, 1);
      int staleOffset = (int) Files.size(segment) - 2;
      assertThat(run("fallocate", "--dig-holes", segment.toString())).isTrue();
      try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
        file.seek(staleOffset);
        file.write(1);
      }
      takeEveryBlock();

      Node full = cluster.start("m1");
      awaitPause(full);
      assertThat(full.machine().entries()).containsExactly("one");

      Files.delete(mountPoint.resolve("filler"));
      assertLeadsAgain(full);
      assertThat(Files.readAllBytes(segment)[staleOffset]).isZero();
    }
  }

  /**
   * A thin volume runs out of space during the flush, while its file system reports free space.
   * ext4 then marks the lost pages as clean, so the next flush succeeds without writing them.
   */
  @Test
  void entriesOfAFailedFlushReachTheDiskBeforeTheyAreAcknowledged() throws Exception {
    Path pool = mountPoint;
    String image = pool.resolve("thin.img").toString();
    Path volume = Files.createDirectory(directory.resolve("m2"));
    // Without a journal, the failed write does not turn the file system read-only.
    assumeTrue(
        run("mkfs.ext4", "-q", "-b", "4096", "-O", "^has_journal", image, "256M")
            && run("mount", "-o", "loop,errors=continue", image, volume.toString()),
        "NOT TESTED: a failed flush, because no loop device can be mounted");
    Files.delete(volume.resolve("lost+found"));
    try (LogCluster cluster = cluster(MIB)) {
      // m1 would share its disk with the pool. Without it, every commit needs m2.
      cluster.startAll().leader().propose("one");
      cluster.awaitConvergence();
      cluster.kill("m1");
      Node leader = cluster.node("m3");
      assertLeadsAgain(leader);
      Node thin = cluster.node("m2");
      takeEveryBlock();
      for (int i = 0; thin.listener().haltReason() == null; i++) {
        CompletableFuture<?> commit = leader.proposeAsync(i + "x".repeat(100_000));
        await()
            .atMost(LogCluster.TIMEOUT)
            .until(() -> commit.isDone() || thin.listener().haltReason() != null);
        assertThat(i).isLessThan(100);
      }
      assertThat(thin.listener().haltReason()).contains("cannot sync");

      cluster.kill("m2");
      Files.delete(pool.resolve("filler"));
      cluster.start("m2");
      assertLeadsAgain(leader);
      cluster.awaitConvergence();
      cluster.kill("m2");
      await().atMost(LogCluster.TIMEOUT).until(() -> run("umount", volume.toString()));
      assertThat(run("mount", "-o", "loop", image, volume.toString())).isTrue();

      assertThat(cluster.start("m2").machine().entries().equals(leader.machine().entries()))
          .isTrue();
    } finally {
      boolean unused = run("umount", "-l", volume.toString());
    }
  }

  /**
   * A failed flush leaves pages that are clean in the cache, but missing on the disk. Erasing their
   * blocks in the image has the same effect.
   */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void termVoteAndAcknowledgementReachTheDiskAfterARestart(boolean startsPaused) throws Exception {
    mountExt4();
    Path image = directory.resolve("ext4.img");
    Path termFile = mountPoint.resolve(LogFiles.PREFIX + ".meta");
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      assertLeadsAgain(cluster.node("m1"));
      List.of("m1", "m2", "m3").forEach(cluster::kill);
      if (startsPaused) {
        assertThat(run("fallocate", "-l", "1G", mountPoint + "/filler")).isFalse();
      }
      assertThat(run("sync", "-f", mountPoint.toString())).isTrue();
      byte[] term = Files.readAllBytes(termFile);
      List<Object> promises = readVoteAndAcknowledgement();
      eraseInImage(image, term);
      for (String name : List.of(VoteLedger.FILE, AcknowledgedIndexFile.FILE)) {
        byte[] slots = Files.readAllBytes(mountPoint.resolve(name));
        eraseInImage(image, Arrays.copyOfRange(slots, 0, 512));
        eraseInImage(image, Arrays.copyOfRange(slots, 4096, 4096 + 512));
      }

      Node alone = cluster.start("m1");
      assertThat(alone.log().isPaused()).isEqualTo(startsPaused);
      Files.deleteIfExists(mountPoint.resolve("filler"));
      await().atMost(LogCluster.TIMEOUT).until(() -> !alone.log().isPaused());
      cluster.kill("m1");
      await().atMost(LogCluster.TIMEOUT).until(() -> run("umount", mountPoint.toString()));
      assertThat(run("mount", "-o", "loop", image.toString(), mountPoint.toString())).isTrue();

      assertThat(readVoteAndAcknowledgement()).isEqualTo(promises);
      assertThat(termFile).hasBinaryContent(term);
    }
  }

  private List<Object> readVoteAndAcknowledgement() throws LogRefusedException {
    try (VoteAndAckFiles files = VoteAndAckFiles.open(mountPoint)) {
      long term = files.votes().term();
      assertThat(files.votes().votedFor(term)).isEqualTo("m1");
      return List.of(term, files.acks().acknowledgedTerm(), files.acks().acknowledgedIndex());
    }
  }

  /** Zeroes each block that starts with the given bytes. */
  private static void eraseInImage(Path image, byte[] content) throws IOException {
    int erased = 0;
    byte[] chunk = new byte[MIB];
    try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
      for (long start = 0; start < file.length(); start += MIB) {
        file.seek(start);
        file.readFully(chunk);
        for (int at = 0; at < MIB; at += 1024) {
          if (Arrays.equals(chunk, at, at + content.length, content, 0, content.length)) {
            file.seek(start + at);
            file.write(new byte[content.length]);
            erased++;
          }
        }
      }
    }
    assertThat(erased).isPositive();
  }

  /** Also takes the blocks that only root may use. */
  private void takeEveryBlock() throws Exception {
    assertThat(run("sh", "-c", "dd if=/dev/zero bs=4k >>$0/filler", mountPoint.toString()))
        .isFalse();
  }

  @Test
  void newMemberRefusesToStartOnAFullDisk() throws Exception {
    fillDiskLeavingFree(6);
    try (LogCluster cluster = cluster(8L * MIB)) {
      assertThatExceptionOfType(LogRefusedException.class)
          .isThrownBy(() -> cluster.start("m1"))
          .withMessageContainingAll(mountPoint.toString(), "cluster.min-free", "8 MiB");
    }
  }

  @Test
  void pausedMemberCountsForNoQuorum() throws Exception {
    try (LogCluster cluster = cluster(8L * MIB).startAll()) {
      cluster.leader().propose("one");
      Node full = cluster.node("m1");
      Path filler = fillDiskLeavingFree(6);
      awaitPause(full);
      long term = full.log().status().term();
      cluster.kill("m3");

      assertThatThrownBy(() -> cluster.node("m2").propose("without a quorum"));
      await().atMost(LogCluster.TIMEOUT).until(() -> !cluster.node("m2").log().status().quorum());
      assertThat(full.log().status().term()).isEqualTo(term);

      Files.delete(filler);
      assertLeadsAgain(full);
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

  /** Without a minimum, only the failed write can pause the log. */
  @ParameterizedTest
  @CsvSource({"m1, blocks", "m2, blocks", "m1, inodes", "m2, inodes"})
  void appendWithoutSpacePausesAndLosesNothing(String leader, String lacking) throws Exception {
    assertThat(run("mount", "-o", "remount,nr_inodes=100", mountPoint.toString())).isTrue();
    try (LogCluster cluster = cluster(0).startAll()) {
      Node full = cluster.node("m1");
      cluster.leader().log().transfer(leader).get(10, TimeUnit.SECONDS);
      full.propose("one");
      // A new cluster stores these files shortly after its first election.
      for (String file : List.of("members", "first-start-checked")) {
        await().atMost(LogCluster.TIMEOUT).until(() -> Files.exists(mountPoint.resolve(file)));
      }
      if (lacking.equals("blocks")) {
        takeEveryBlock();
      } else {
        assertThat(run("sh", "-c", "cd $0; seq -f filler%g 100 | xargs touch", mountPoint + ""))
            .isFalse();
      }
      List<String> committed = new ArrayList<>(List.of("one"));
      while (!full.log().isPaused()) {
        String entry = committed.size() + "x".repeat(100_000);
        cluster.node("m2").propose(entry);
        committed.add(entry);
        assertThat(committed.size()).isLessThan(100);
      }
      awaitPause(full);
      assertThat(full.log().warnings().get(0).text()).contains("No space left");
      assertRequestsWorkBothWays(full, cluster.node("m3"));

      assertThat(run("sh", "-c", "rm $0/filler*", mountPoint.toString())).isTrue();
      assertLeadsAgain(full);
      committed.add("resumed");
      cluster.awaitConvergence();
      cluster.kill("m1");
      assertThat(cluster.start("m1").machine().entries().equals(committed)).isTrue();
    }
  }

  @Test
  void snapshotThatDoesNotFitIsPostponed() throws Exception {
    try (LogCluster cluster = cluster(MIB).startAll()) {
      Node member = cluster.node("m1");
      for (int i = 0; i < 30; i++) {
        cluster.leader().propose(i + "x".repeat(100_000));
      }
      cluster.awaitConvergence();
      member.log().snapshot().get(30, TimeUnit.SECONDS);
      cluster.leader().propose("after the snapshot");
      cluster.awaitConvergence();
      Path filler = fillDiskLeavingFree(2);

      assertThatThrownBy(() -> member.log().snapshot().get(30, TimeUnit.SECONDS))
          .hasMessageContaining("is full");

      Files.delete(filler);
      await()
          .atMost(LogCluster.TIMEOUT)
          .ignoreExceptions()
          .untilAsserted(() -> member.log().snapshot().get(30, TimeUnit.SECONDS));
      assertLeadsAgain(member);
    }
  }
}
