package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that two hosts end up with identical files when random changes occur faster than the
 * directory is scanned.
 */
class FileSetConvergenceTest {
  /**
   * The longest wait for a scan to become due. It is shorter than the periodic scan interval, so
   * that the test passes only if inotify events trigger the scans.
   */
  private static final Duration EVENT_TIMEOUT = Duration.ofSeconds(30);

  /** The number of scans in which the hosts must converge after the last change. */
  private static final int MAX_SCANS = 10;

  private final long seed = Long.getLong("ssyncd.seed", System.nanoTime());
  private final String seedHint = "-Dssyncd.seed=" + seed;
  private final SplittableRandom random = new SplittableRandom(seed);

  @TempDir Path dir;
  private TestHost one;
  private TestHost two;
  private long version;

  @BeforeEach
  void createHosts() throws Exception {
    System.out.println(seedHint);
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
    // The first scan starts the inotify watch.
    publish();
  }

  @AfterEach
  void closeHosts() {
    one.close();
    two.close();
  }

  @Test
  @Tag("files")
  void twoDirectoriesConvergeAfter200RandomChanges() throws Exception {
    publishDuringRandomChanges(200);

    assertConverges();
  }

  @Test
  @Tag("files")
  void twoDirectoriesConvergeAfterEnoughChangesToOverflowInotify() throws Exception {
    publishDuringRandomChanges(10_000);
    assertConverges();
    long overflows = one.tree().fileEventQueueOverflowCount();

    // The watcher reads no events meanwhile. These 20,000 events exceed the JDK's queue (512) and
    // the kernel's default queue (16,384) together, so the overflow does not depend on the seed.
    for (int i = 0; i < 10_000; i++) {
      Files.delete(Files.createFile(one.etc.resolve("flood")));
    }
    applyRandomChanges(one.etc, random, 10_000);

    assertConverges();
    assertThat(one.tree().fileEventQueueOverflowCount()).as(seedHint).isGreaterThan(overflows);
  }

  /** Publishes without waiting for a quiet period, so that the scans race with the changes. */
  private void publishDuringRandomChanges(int changes) throws Exception {
    CompletableFuture<Void> writer =
        CompletableFuture.runAsync(() -> applyRandomChanges(one.etc, random, changes));
    while (!writer.isDone()) {
      publish();
      LockSupport.parkNanos(1_000_000);
    }
    writer.join();
  }

  /**
   * Publishes until the hosts are equal and no scan is pending, so that only an inotify event can
   * reveal the next change. Limits the number of scans but not their duration, which depends on the
   * host's load.
   */
  private void assertConverges() throws Exception {
    Hash expected = digest(one);
    for (int scans = 0; isScanPending() || !digest(two).equals(expected); scans++) {
      assertThat(scans).as("scans without convergence, %s", seedHint).isLessThan(MAX_SCANS);
      await("a scan is due, " + seedHint)
          .pollInSameThread()
          .atMost(EVENT_TIMEOUT)
          .until(one.tree()::isScanDue);
      publish();
    }
    assertThat(digest(one)).as("the source is unchanged, %s", seedHint).isEqualTo(expected);
  }

  private boolean isScanPending() {
    return one.tree().isScanDue() || one.tree().millisUntilScanDue() < EVENT_TIMEOUT.toMillis() / 2;
  }

  /**
   * Returns the digest of the host's files from a fresh full scan that does not depend on inotify.
   */
  private static Hash digest(TestHost host) throws Exception {
    FileSetExcludeRules excludes = new FileSetExcludeRules(host.set().exclude());
    FileSetScanner reader =
        new FileSetScanner(host.etc, host.etc, excludes, new FileProcessingThrottle());
    return ManifestCodec.digestIgnoringTimes(
        reader.scan(ScanDepth.ALL_FILES, InstalledVersionMarker.NONE).manifest());
  }

  private void publish() throws Exception {
    try {
      // Only this call updates the inotify watches and resets isScanDue().
      Manifest unused = one.tree().scan(ScanDepth.CHANGED_FILES);
      Manifest next = one.tree().prepareFilesForPublishing(Manifest.EMPTY, true);
      two.applyVersion(version + 1, next, one);
      version++;
    } catch (FileSetRefusedException e) {
      assertThat(e.reason()).isEqualTo(FileSetRefusedException.RefusalReason.BUSY);
    }
  }

  private static void applyRandomChanges(Path root, SplittableRandom random, int changes) {
    for (int i = 0; i < changes; i++) {
      try {
        applyRandomChange(root, random, "r" + i);
      } catch (FileSystemException e) {
        // The skipped change failed because its path was already deleted or its parent is not a
        // directory.
        continue;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static void applyRandomChange(Path root, SplittableRandom random, String text)
      throws IOException {
    Path directory = root.resolve("d" + random.nextInt(6));
    if (random.nextInt(10) == 0) {
      directory = directory.resolve("e" + random.nextInt(60));
    }
    Path file = directory.resolve("f" + random.nextInt(600));
    switch (random.nextInt(8)) {
      case 0 -> Files.deleteIfExists(file);
      case 1 ->
          Files.move(
              file,
              root.resolve("d" + random.nextInt(6)).resolve("f" + random.nextInt(600)),
              StandardCopyOption.ATOMIC_MOVE);
      case 2 -> { // Change the content but keep the size and modification time.
        FileTime time = Files.getLastModifiedTime(file);
        byte[] bytes = Files.readAllBytes(file);
        bytes[0]++;
        Files.write(file, bytes);
        Files.setLastModifiedTime(file, time);
      }
      case 3 -> {
        if (random.nextInt(100) == 0) {
          OwnFiles.deleteRecursively(directory);
        }
      }
      default -> {
        Files.createDirectories(directory);
        Files.writeString(file, text);
      }
    }
  }
}
