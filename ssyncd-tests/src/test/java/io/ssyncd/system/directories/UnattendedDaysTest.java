package io.ssyncd.system.directories;

import static io.ssyncd.system.directories.SharedTrees.MEMBERS;
import static io.ssyncd.system.directories.SharedTrees.await;
import static io.ssyncd.system.directories.SharedTrees.shell;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@code -Dssyncd.days} days of ordinary use without an operator, on ext4 file systems that
 * have twice the final size of the tree. The clocks are real, so the trash never expires, and the
 * brake counts all days as one hour. A short {@code settle} lets every append become a version of
 * its own. One daemon restarts each day.
 */
@Tag("directories")
@ExtendWith(ShowsLogsOnFailure.class)
class UnattendedDaysTest {
  private static final Logger log = LoggerFactory.getLogger(UnattendedDaysTest.class);
  private static final int DAYS = Integer.getInteger("ssyncd.days", 2);
  private static final int OLD_UPLOADS = 500;
  private static final int DAILY_UPLOADS = 10;
  private static final int UPLOAD_BYTES = 64 << 10;
  private static final int LOG_BYTES = 4 << 20;
  private static final int DAILY_APPENDS = 50;

  /**
   * The number of temporary files, and of cached files, per day. Each alone exceeds the brake's
   * limit.
   */
  private static final int SMALL_FILES = 150;

  private static final int SMALL_BYTES = 500;

  @TempDir Path dir;
  private SharedTrees trees;
  private final List<Path> mounts = new ArrayList<>();
  private long lastId;

  @BeforeEach
  void startCluster() throws Exception {
    SharedTrees.assumeRootAnd("mkfs.ext4");
    trees = new SharedTrees(dir, "max-delete-exempt = [\"/cache\"], settle = 50 ms");
    long treeBytes = (long) (OLD_UPLOADS + DAYS * DAILY_UPLOADS) * UPLOAD_BYTES + LOG_BYTES;
    for (String member : MEMBERS) {
      Path disk = trees.disk(member);
      shell(
          dir,
          "mkfs.ext4 -q -m 0 %1$s.img %2$dk; mount -o loop %1$s.img %1$s"
              .formatted(disk, 2 * treeBytes / 1024));
      mounts.add(disk);
      Files.createDirectory(trees.root(member));
    }
    write(trees.root("lb1").resolve("uploads/old"), OLD_UPLOADS, UPLOAD_BYTES);
    Files.write(trees.root("lb1").resolve("error.log"), new byte[LOG_BYTES]);
    // A real cache is hours old at night. These inodes predate the cluster, so they are not
    // short-lived either.
    for (int day = 1; day <= DAYS; day++) {
      shell(
          trees.disk(member(day)),
          "mkdir cache%1$d; cd cache%1$d; seq %2$d | xargs touch".formatted(day, SMALL_FILES));
    }
    trees.cluster.start();
    trees.awaitEqualTrees();
  }

  @AfterEach
  void stop() {
    if (trees != null) {
      trees.close();
    }
    mounts.forEach(disk -> shell(dir, "umount -l " + disk));
  }

  @Test
  // The overall timeout is generous because each wait in this test has its own timeout.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void routineNeedsNoOperatorButDeletingTheUploadsIsHeld() throws Exception {
    for (int day = 1; day <= DAYS; day++) {
      uploadAndFillCache(day);
      appendToLog(member(day));
      clearCache(day);
      restart(day);
      log.info("Day {}: {}", day, trees.directoryStatus("lb1"));
    }
    trees.verify();
    for (TestClusterMember member : trees.cluster.members()) {
      assertThat(trees.conflictCopies(member.name())).isEmpty();
      assertThat(member.readDaemonLog()).doesNotContain("directories confirm");
      if (DAYS > 1 || !member.name().equals(member(1))) {
        assertThat(member.readDaemonLog()).contains("the trash drops files");
      }
    }
    assertThat(
            trees
                .cluster
                .member("lb1")
                .runCtl("directories", "trash", "uploads", "uploads")
                .assertSuccess()
                .stdout())
        .as("the last copy of the first deleted upload")
        .containsPattern("uploads/old/1\\b");

    int uploads = OLD_UPLOADS + DAYS * (DAILY_UPLOADS - 1);
    shell(trees.root("lb2"), "rm -rf uploads");
    await(() -> assertThat(trees.directoryStatus("lb2").path("held").asInt()).isEqualTo(uploads));
    await(() -> assertThat(trees.request("lb2", "status").exitCode()).isNotZero());
    shell(trees.root("lb2"), "echo >later");
    for (String member : List.of("lb1", "lb3")) {
      await(() -> assertThat(trees.root(member).resolve("later")).exists());
      assertThat(UploadFiles.listFiles(trees.root(member).resolve("uploads"))).hasSize(uploads);
    }
  }

  private void uploadAndFillCache(int day) throws Exception {
    Path cache = trees.disk(member(day)).resolve("cache" + day);
    write(cache, SMALL_FILES, SMALL_BYTES);
    Files.move(cache, trees.root(member(day)).resolve("cache"));
    Path root = trees.root(member(day + 1));
    write(root.resolve("uploads/day" + day), DAILY_UPLOADS, UPLOAD_BYTES);
    write(root.resolve("tmp/day" + day), SMALL_FILES, SMALL_BYTES);
    trees.awaitEqualTrees();
    shell(root, "rm -r tmp/* uploads/old/" + day);
  }

  private void appendToLog(String writer) throws Exception {
    Path file = trees.root(writer).resolve("error.log");
    for (int line = 0; line < DAILY_APPENDS; line++) {
      long size =
          Files.size(Files.writeString(file, "notice " + line + "\n", StandardOpenOption.APPEND));
      trees.cluster.awaitThat(
          "the appended line on all members",
          () ->
              MEMBERS.stream()
                  .allMatch(
                      member -> trees.root(member).resolve("error.log").toFile().length() == size));
    }
  }

  private void clearCache(int day) throws Exception {
    shell(trees.root(member(day + 2)), "rm -r cache");
    trees.awaitEqualTrees();
    assertThat(UploadFiles.listFiles(trees.root("lb1")))
        .hasSize(1 + OLD_UPLOADS + day * (DAILY_UPLOADS - 1));
    // Only the cache, its files and the deleted uploads leave tombstones.
    int entries = UploadFiles.list(trees.root("lb1")).size() + 1 + SMALL_FILES + day;
    for (String member : MEMBERS) {
      await(
          () ->
              assertThat(trees.directoryStatus(member).path("entries").asInt())
                  .as("the index entries of %s after day %d", member, day)
                  .isEqualTo(entries));
      trees.assertSucceeds(member, "status");
    }
  }

  /** The log grows and a temporary file comes and goes while one daemon is stopped. */
  private void restart(int day) throws Exception {
    TestClusterMember member = trees.cluster.member(member(day));
    member.stop();
    shell(trees.root(member.name()), "echo restarted >> error.log; touch tmp/lock; rm tmp/lock");
    member.start();
    trees.awaitEqualTrees();
  }

  private void write(Path directory, int files, int size) throws IOException {
    Files.createDirectories(directory);
    for (int name = 1; name <= files; name++) {
      Files.write(directory.resolve(Integer.toString(name)), UploadFiles.contents(++lastId, size));
    }
  }

  private static String member(int turn) {
    return MEMBERS.get(turn % MEMBERS.size());
  }
}
