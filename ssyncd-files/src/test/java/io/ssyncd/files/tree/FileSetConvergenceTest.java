package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.ScanDepth;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that two hosts end up with identical files when random changes occur faster than the
 * directory is scanned.
 */
class FileSetConvergenceTest {
  /**
   * Shorter than the periodic scan interval, so that the test passes only if inotify events trigger
   * the scans.
   */
  private static final Duration TIMEOUT = Duration.ofSeconds(50);

  @TempDir Path dir;

  @Test
  void twoDirectoriesConvergeAfter200RandomChanges() throws Exception {
    assertConvergesAfter(200);
  }

  @Test
  @Tag("long")
  void twoDirectoriesConvergeAfterEnoughChangesToOverflowInotify() throws Exception {
    assertConvergesAfter(20_000);
  }

  private void assertConvergesAfter(int changes) throws Exception {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    String seedHint = "-Dssyncd.seed=" + seed;
    try (TestHost one = new TestHost(dir.resolve("one"));
        TestHost two = new TestHost(dir.resolve("two"))) {
      CompletableFuture<Void> writer =
          CompletableFuture.runAsync(
              () -> applyRandomChanges(one.etc, new SplittableRandom(seed), changes));
      long version = 0;
      long began = System.nanoTime();
      while (!writer.isDone() || !digest(one).equals(digest(two))) {
        assertThat(System.nanoTime() - began).as(seedHint).isLessThan(TIMEOUT.toNanos());
        if (one.tree().isScanDue()) {
          version = publish(one, two, version + 1);
        }
        LockSupport.parkNanos(1_000_000);
      }
      writer.join();
    }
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

  private static long publish(TestHost one, TestHost two, long version) throws Exception {
    try {
      Manifest next = one.tree().prepareFilesForPublishing(Manifest.EMPTY, true);
      two.applyVersion(version, next, one);
      return version;
    } catch (FileSetRefusedException e) {
      assertThat(e.reason()).isEqualTo(FileSetRefusedException.RefusalReason.BUSY);
      return version - 1;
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
          VersionStagingDirectory.deleteDirectoryRecursively(directory);
        }
      }
      default -> {
        Files.createDirectories(directory);
        Files.writeString(file, text);
      }
    }
  }
}
