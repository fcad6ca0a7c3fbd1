package io.ssyncd.log.atomix.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.log.atomix.disk.AcknowledgedIndexFile;
import io.ssyncd.log.atomix.disk.SegmentStore;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the bytes that commits write to an ext4 file system of their own. */
@Tag("raft")
class CommitWritesTest {
  private static final int COMMITS = 200;
  private static final long PAGE_BYTES = 4096;

  @TempDir Path directory;
  private final SegmentStore.Cursor cursor = new SegmentStore.Cursor();
  private Path disk;
  private SegmentFileSyncer syncer;

  @BeforeEach
  void mountEmptyDisk() throws Exception {
    disk = Files.createDirectory(directory.resolve("disk"));
    syncer = new SegmentFileSyncer(disk, LogFiles.PREFIX);
    assumeTrue(
        run(
            "mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 image 64M && mount -o"
                + " loop image disk"),
        "NOT TESTED: the bytes that a commit writes, because no loop device can be mounted");
  }

  @AfterEach
  void unmount() throws Exception {
    syncer.closeFiles();
    boolean unused = run("umount -l disk");
  }

  @Test
  void commitWritesTwoPagesOfANewLog() throws Exception {
    try (SegmentStore store = open()) {
      assertTwoPagesPerCommit(store);
    }
  }

  @Test
  void commitWritesTwoPagesAfterAReboot() throws Exception {
    try (SegmentStore store = open()) {
      fill(store);
      assertTwoPagesPerCommit(store);
    }
    syncer.closeFiles();
    assertThat(run("umount disk && mount -o loop image disk")).isTrue();
    try (SegmentStore store = open()) {
      assertTwoPagesPerCommit(store);
    }
  }

  @Test
  void commitWritesTwoPagesAfterABackupAndARestart() throws Exception {
    try (SegmentStore store = open()) {
      Files.copy(store.pathOf(1), OutputStream.nullOutputStream());
    }
    try (SegmentStore store = open()) {
      fill(store);
      assertTwoPagesPerCommit(store);
    }
  }

  /** A host that is short of memory evicts the zeros ahead of the log before they are used. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void commitWritesTwoPagesAfterTheCacheWasReclaimed(boolean checkForDamage) throws Exception {
    try (SegmentStore store = open()) {
      fill(store);
      syncer.sync();
      assertThat(run("dd if=disk/ssyncd-1.log iflag=nocache count=0")).isTrue();
      if (checkForDamage) {
        assertThat(store.findDamage(store.rangesUpTo(store.lastIndex()).get(0))).isNull();
      }
      assertTwoPagesPerCommit(store);
    }
  }

  /** A syncer that kept the wrong file open would write only one page. */
  @Test
  void commitReachesTheDiskInANewOrRecreatedSegment() throws Exception {
    try (SegmentStore store = open()) {
      assertTwoPagesPerCommit(store);
      long index = store.lastIndex();
      for (int round = 0; round < 2; round++) {
        syncer.beforeTruncation();
        store.truncate(index);
        Files.delete(disk.resolve(AcknowledgedIndexFile.FILE));
        fill(store);
        fill(store);
        assertTwoPagesPerCommit(store);
      }
      fill(store);
      assertThat(store.pathOf(store.lastIndex())).hasFileName("ssyncd-3.log");
      assertTwoPagesPerCommit(store);
    }
  }

  @Test
  void interruptFailsOnlyOneSync() throws Exception {
    try (SegmentStore store = open()) {
      syncer.sync();
      Thread.currentThread().interrupt();
      assertThatIOException().isThrownBy(syncer::sync);
      assertThat(Thread.interrupted()).isTrue();
      assertTwoPagesPerCommit(store);
    }
  }

  private SegmentStore open() throws IOException {
    SegmentStore store = new SegmentStore(disk, LogFiles.PREFIX, 4 << 20, LogFiles.MAX_ENTRY_BYTES);
    assertThat(store.eraseStaleBytes()).isFalse();
    store.evictUnusedPages();
    return store;
  }

  /** Appends most of a segment, which is enough for read-ahead to reach large folios. */
  private void fill(SegmentStore store) throws IOException {
    for (int i = 0; i < 300; i++) {
      store.append(ByteBuffer.allocate(10_000));
      assertThat(store.read(store.lastIndex(), cursor).limit()).isEqualTo(10_000);
    }
  }

  private void assertTwoPagesPerCommit(SegmentStore store) throws Exception {
    try (AcknowledgedIndexFile acks = AcknowledgedIndexFile.open(disk)) {
      // The first commit also writes the zeros ahead of the log.
      commit(store, acks);
      long before = writtenBytes();
      for (int i = 0; i < COMMITS; i++) {
        commit(store, acks);
      }
      assertThat((double) (writtenBytes() - before) / PAGE_BYTES / COMMITS).isBetween(2.0, 2.3);
    }
  }

  private void commit(SegmentStore store, AcknowledgedIndexFile acks) throws IOException {
    store.append(ByteBuffer.allocate(150));
    syncer.sync();
    acks.raiseAcknowledgedIndex(1, store.lastIndex(), true);
    assertThat(store.read(store.lastIndex(), cursor).limit()).isEqualTo(150);
  }

  /** The kernel counts a folio when this thread changes it, and again only after it was flushed. */
  private static long writtenBytes() throws IOException {
    return Files.readAllLines(Path.of("/proc/thread-self/io")).stream()
        .filter(line -> line.startsWith("write_bytes:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }

  private boolean run(String script) throws Exception {
    Process process =
        new ProcessBuilder("sh", "-c", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start();
    assertThat(process.waitFor(1, TimeUnit.MINUTES)).isTrue();
    return process.exitValue() == 0;
  }
}
