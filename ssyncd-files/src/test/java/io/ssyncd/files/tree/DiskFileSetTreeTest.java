package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.testkit.ExternalCommand;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests collecting file set versions on one host and applying them on another, using real
 * directories.
 */
@Tag("files")
@Tag("short")
class DiskFileSetTreeTest {
  @TempDir Path dir;
  private TestHost one;
  private TestHost two;

  @BeforeEach
  void setUp() throws Exception {
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
  }

  @AfterEach
  void tearDown() {
    one.close();
    two.close();
  }

  private static void assertRefused(RefusalReason reason, String text, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            FileSetRefusedException.class, e -> assertThat(e.reason()).isEqualTo(reason))
        .hasMessageContaining(text);
  }

  private void assertHostsHaveSameFiles() throws Exception {
    Manifest secondHostManifest = two.tree().scan(ScanDepth.ALL_FILES);
    assertThat(secondHostManifest.entries())
        .usingElementComparator((a, b) -> a.equalsIgnoringTime(b) ? 0 : 1)
        .isEqualTo(one.tree().scan(ScanDepth.ALL_FILES).entries());
    assertThat(ManifestCodec.digestIgnoringTimes(secondHostManifest))
        .isEqualTo(ManifestCodec.digestIgnoringTimes(one.tree().scan(ScanDepth.CHANGED_FILES)));
  }

  @Test
  void replicatesTreeWithModesTimesAndSymlinks() throws Exception {
    one.write("a.cfg", "one").write("certs/a.pem", "key").link("certs/current", "a.pem");
    Files.createDirectory(one.etc.resolve("empty"));
    Files.setPosixFilePermissions(
        one.etc.resolve("certs/a.pem"), PosixFilePermissions.fromString("r--r-----"));
    Files.setLastModifiedTime(one.etc.resolve("a.cfg"), FileTime.fromMillis(1_234_567_890_123L));

    assertThat(two.applyVersion(7, one.collect(), one)).isFalse();

    assertHostsHaveSameFiles();
    assertThat(two.tree().installedVersion()).isEqualTo(7);
    assertThat(two.read("certs/current")).isEqualTo("key");
    assertThat(Files.getLastModifiedTime(two.etc.resolve("a.cfg")).toMillis())
        .isEqualTo(1_234_567_890_123L);
    assertThat(two.etc.resolve(".ssyncd")).isDirectoryNotContaining("glob:**/7");
  }

  @Test
  void firstVersionPreservesExistingFilesAsConflictCopies() throws Exception {
    one.write("a.cfg", "right").write("same", "same");
    two.write("a.cfg", "left over").write("old/b.cfg", "old").write("same", "same");
    assertThat(two.tree().installedVersion()).isZero();

    assertThat(two.applyVersion(7, one.collect(), one)).isTrue();

    assertHostsHaveSameFiles();
    assertThat(two.readConflictCopy(7, "a.cfg")).isEqualTo("left over");
    assertThat(two.readConflictCopy(7, "old/b.cfg")).isEqualTo("old");
    assertThat(two.tree().conflictDirectories())
        .containsExactly(two.etc.resolve(".ssyncd/aside/7"));
    assertThat(two.etc.resolve(".ssyncd/aside/7/same")).doesNotExist();
  }

  @Test
  void nextVersionDeletesRemovedFilesButKeepsLocalEdits() throws Exception {
    one.write("a", "1").write("b", "1").write("c/d", "1");
    two.applyVersion(7, one.collect(), one);
    two.write("b", "edited").write("mine", "new");
    Files.delete(one.etc.resolve("b"));
    Files.delete(one.etc.resolve("c/d"));
    Files.delete(one.etc.resolve("c"));
    one.write("a", "2");

    assertThat(two.applyVersion(9, one.collect(), one)).isFalse();

    assertThat(two.names()).containsExactly("a", "b", "mine");
    assertThat(two.read("a")).isEqualTo("2");
    assertThat(two.read("b")).isEqualTo("edited");
    assertThat(two.tree().conflictDirectories()).isEmpty();
  }

  /** The version with the first edit goes live after the user has already made a second edit. */
  @Test
  void keepsEditMadeWhilePublishing() throws Exception {
    Manifest first = one.write("a", "1").write("b", "1").collect();
    one.write("a", "2");
    one.tree().stageAndCheckVersion(7, first, written -> {});
    one.tree().markPublishedVersionAsInstalled(7, first);
    assertThat(one.read("a")).isEqualTo("2");
    assertThat(one.tree().installedVersion()).isEqualTo(7);
    assertThat(Files.getLastModifiedTime(one.etc.resolve("b")).to(TimeUnit.NANOSECONDS) % 1_000_000)
        .isZero();

    Manifest second = one.collect();
    TestHost.installMergingEdits(one.tree(), 8, second);
    // Version 9 above republished the content of the first version.
    assertThat(TestHost.installMergingEdits(one.tree(), 9, first)).isFalse();
    assertThat(one.read("a")).isEqualTo("1");
  }

  /** Covers changes between regular files, directories and symlinks. */
  @Test
  void replacesPathsWhoseFileTypeChanged() throws Exception {
    one.write("file", "1").write("dir/in/deep", "1").write("real/x", "1").link("link", "file");
    two.applyVersion(7, one.collect(), one);
    OwnFiles.deleteRecursively(one.etc.resolve("dir"));
    OwnFiles.deleteRecursively(one.etc.resolve("real"));
    Files.delete(one.etc.resolve("file"));
    Files.delete(one.etc.resolve("link"));
    one.write("file/now", "2").write("dir", "2").write("link/now", "2").link("real", "dir");

    assertThat(two.applyVersion(8, one.collect(), one)).isFalse();
    assertHostsHaveSameFiles();
  }

  @Test
  void excludedFilesSurviveWhenPeerDeletesTheirDirectory() throws Exception {
    one.write("run/a.cfg", "1").write("b", "1");
    two.applyVersion(7, one.collect(), one);
    two.write("run/x.sock", "").write("local", "this host's");
    OwnFiles.deleteRecursively(one.etc.resolve("run"));
    two.applyVersion(8, one.collect(), one);

    assertThat(two.etc.resolve("run/x.sock")).exists();
    assertThat(two.read("local")).isEqualTo("this host's");
    assertHostsHaveSameFiles();
    two.open(BeforeDiskWriteHook.NONE);
    assertHostsHaveSameFiles();

    two.write("run/new.cfg", "1");
    assertThat(two.tree().scan(ScanDepth.CHANGED_FILES).byPath())
        .containsKeys("run", "run/new.cfg");
  }

  /**
   * Otherwise any user with write access to the file set could make root write to an arbitrary
   * path.
   */
  @Test
  void replacesLocalSymlinkWithDirectoryWithoutFollowingIt() throws Exception {
    Path outside = Files.createDirectory(dir.resolve("outside"));
    Files.writeString(outside.resolve("a.pem"), "not yours");
    one.write("certs/a.pem", "key");
    two.link("certs", outside.toString());

    two.applyVersion(7, one.collect(), one);

    assertHostsHaveSameFiles();
    assertThat(outside.resolve("a.pem")).hasContent("not yours");
    assertThat(outside.toFile().list()).containsExactly("a.pem");
  }

  @Test
  void ignoresTouchButDetectsEditWithUnchangedMtime() throws Exception {
    one.write("a", "one");
    FileTime time = Files.getLastModifiedTime(one.etc.resolve("a"));
    Manifest first = one.collect();
    Files.setLastModifiedTime(one.etc.resolve("a"), FileTime.fromMillis(0));
    assertThat(ManifestCodec.digestIgnoringTimes(one.tree().scan(ScanDepth.CHANGED_FILES)))
        .isEqualTo(ManifestCodec.digestIgnoringTimes(first));

    one.write("a", "two");
    Files.setLastModifiedTime(one.etc.resolve("a"), time);
    assertThat(ManifestCodec.digestIgnoringTimes(one.tree().scan(ScanDepth.CHANGED_FILES)))
        .isNotEqualTo(ManifestCodec.digestIgnoringTimes(first));
  }

  @Test
  void refusesToPublishFileThatIsOpenForWriting() throws Exception {
    try (OutputStream writer = Files.newOutputStream(one.etc.resolve("half"))) {
      writer.write('h');
      assertRefused(RefusalReason.BUSY, "half", one::collect);
    }
    assertThat(one.collect().byPath()).containsOnlyKeys("half");
  }

  /**
   * A shell redirection such as {@code slow-command >> file} can keep a file open while a new
   * version replaces it.
   */
  @Test
  void lateWriteToReplacedFileEndsUpInConflictCopy() throws Exception {
    two.applyVersion(7, one.write("a", "1").collect(), one);
    try (OutputStream writer =
        Files.newOutputStream(two.etc.resolve("a"), StandardOpenOption.APPEND)) {
      assertThat(two.applyVersion(8, one.write("a", "2").collect(), one)).isTrue();
      writer.write('!');
    }
    assertThat(two.readConflictCopy(8, "a")).isEqualTo("1!");
    assertHostsHaveSameFiles();
  }

  /**
   * Scans the host's directory twice, so that all inotify watches are set and no further scan is
   * pending.
   */
  private static void scanUntilQuiet(TestHost host) throws Exception {
    host.tree().scan(ScanDepth.CHANGED_FILES);
    await("the scan after the watches were set")
        .atMost(30, TimeUnit.SECONDS)
        .until(host.tree()::isScanDue);
    host.tree().scan(ScanDepth.CHANGED_FILES);
  }

  /**
   * Edits a file through a hard link outside the watched directory, which produces no inotify
   * event.
   */
  private void editWithoutInotifyEvent(TestHost host, String path, String text) throws Exception {
    Path link = Files.createLink(dir.resolve("link-to-" + path), host.etc.resolve(path));
    scanUntilQuiet(host);
    Files.writeString(link, text);
  }

  @Test
  void savesConflictCopyEvenIfInotifyMissedTheEdit() throws Exception {
    two.applyVersion(7, one.write("a", "1").collect(), one);
    editWithoutInotifyEvent(two, "a", "untold");
    assertThat(two.applyVersion(8, one.write("a", "2").collect(), one)).isTrue();
    assertThat(two.readConflictCopy(8, "a")).isEqualTo("untold");
    assertHostsHaveSameFiles();
  }

  @Test
  void publishAndRestoreCommandsDetectEditsThatInotifyMissed() throws Exception {
    Manifest first = one.write("a", "1").write("b", "1").collect();
    two.applyVersion(7, first, one);
    editWithoutInotifyEvent(one, "a", "untold");
    assertThat(one.collect()).isNotEqualTo(first);

    editWithoutInotifyEvent(two, "b", "untold");
    assertThat(two.tree().installVersion(7, first, OverwriteCause.LAST_KNOWN, false)).isTrue();
    assertThat(two.read("b")).isEqualTo("1");
  }

  @Test
  void restoresDeletedBlobsFromInstalledFiles() throws Exception {
    Manifest first = one.write("a", "1").write("b", "2").collect();
    one.tree().markPublishedVersionAsInstalled(7, first);
    OwnFiles.deleteRecursively(dir.resolve("one/data/blobs"));
    assertThat(one.blobs.findMissing(first.contentHashes())).hasSize(2);
    one.write("b", "edited");

    assertThat(one.tree().copyInstalledVersionToBlobStore()).isEqualTo(first);

    assertThat(one.blobs.findMissing(first.contentHashes()))
        .containsExactly(first.entries().get(1).hash());
  }

  @Test
  void installsNewDirectoryWithSingleRename() throws Exception {
    one.write("new/a", "1").write("new/deep/b", "2").write("new-c", "3").link("new/link", "a");
    Files.setAttribute(one.etc.resolve("new/deep"), "unix:mode", 0710);
    List<String> steps = new ArrayList<>();
    two.open(steps::add);

    two.applyVersion(7, one.collect(), one);

    assertThat(steps)
        .filteredOn(step -> step.startsWith("rename new"))
        .containsExactly("rename new", "rename new-c");
    assertHostsHaveSameFiles();
  }

  /** For a directory that exists at staging time, only the changed files are staged. */
  @Test
  void installRecreatesDirectoryDeletedAfterStaging() throws Exception {
    // Deleting "dir" later in this test removes most files of the file set.
    one.write("dir/a", "1").write("dir/b", "1").write("other", "1");
    Files.setAttribute(one.etc.resolve("dir"), "unix:mode", 0710);
    two.applyVersion(7, one.collect(), one);
    Manifest next = one.write("dir/a", "2").collect();
    two.fetch(next, one);
    two.tree().stageAndCheckVersion(8, next, written -> {});
    OwnFiles.deleteRecursively(two.etc.resolve("dir"));
    TestHost.installMergingEdits(two.open(BeforeDiskWriteHook.NONE), 8, next);
    assertHostsHaveSameFiles();
  }

  /** The leader extends a member's staging timeout for as long as the member reports progress. */
  @Test
  void stagingFilesIsThrottledAndReportsProgress() throws Exception {
    Manifest next = one.write("a", "1".repeat(3 << 20)).write("b", "2").collect();
    two.fetch(next, one);
    AtomicInteger throttleChecks = new AtomicInteger();
    two.blobs.throttleCpuAndDiskWhile(() -> throttleChecks.incrementAndGet() > 0);
    List<Integer> reportedProgress = new ArrayList<>();
    two.tree().stageAndCheckVersion(7, next, reportedProgress::add);
    TestHost.installMergingEdits(two.tree(), 7, next);
    assertThat(reportedProgress).containsExactly(1, 2);
    assertThat(throttleChecks).hasPositiveValue();
    assertHostsHaveSameFiles();
  }

  @Test
  void refusesToPublishIfDirectoryIsMissingOrMostFilesWereDeleted() throws Exception {
    one.write("a", "1").write("b", "1").write("c", "1");
    Manifest before = one.collect();
    Files.delete(one.etc.resolve("a"));
    Files.delete(one.etc.resolve("b"));
    assertRefused(
        RefusalReason.SHRUNK,
        "2 of 3 files",
        () -> one.tree().prepareFilesForPublishing(before, false));
    assertThat(one.tree().prepareFilesForPublishing(before, true).entries()).hasSize(1);

    OwnFiles.deleteRecursively(one.etc);
    assertRefused(
        RefusalReason.SHRUNK,
        "not a directory",
        () -> one.tree().prepareFilesForPublishing(before, true));
    assertRefused(
        RefusalReason.SHRUNK,
        "not a directory",
        () -> one.tree().stageAndCheckVersion(7, before, written -> {}));
    assertThat(one.etc).doesNotExist();
    assertThat(one.tree().installedVersion()).isZero();
  }

  @Test
  void rejectsVersionWhoseFileOwnerDoesNotExistOnThisHost() throws Exception {
    TreeEntry file = one.write("a", "1").collect().entries().get(0);
    TreeEntry unknownOwnerEntry =
        new TreeEntry(
            "a", file.type(), 0644, "no-such-user", "root", 0, 1, file.hash(), file.target());
    assertRefused(
        RefusalReason.OWNER,
        "the user no-such-user,",
        () ->
            one.tree()
                .stageAndCheckVersion(7, new Manifest(List.of(unknownOwnerEntry)), written -> {}));
    TreeEntry unknownGroupEntry =
        new TreeEntry(
            "a", file.type(), 0644, "root", "no-such-group", 0, 1, file.hash(), file.target());
    assertRefused(
        RefusalReason.OWNER,
        "the group no-such-group,",
        () ->
            one.tree()
                .stageAndCheckVersion(7, new Manifest(List.of(unknownGroupEntry)), written -> {}));
    assertThat(one.read("a")).isEqualTo("1");
  }

  /** An owner with a different local name would appear as a local edit in the next scan. */
  @Test
  void rejectsFileOwnedByUidThatHasALocalUserName() throws Exception {
    assumeTrue("root".equals(System.getProperty("user.name")), "only root gives files away");
    TreeEntry entry = one.write("a.cfg", "1").collect().entries().get(0);
    TreeEntry numbered =
        new TreeEntry(
            entry.path(),
            entry.type(),
            entry.mode(),
            "0",
            entry.group(),
            entry.modifiedMs(),
            entry.size(),
            entry.hash(),
            null);
    assertRefused(
        RefusalReason.OWNER,
        "0 belongs to root",
        () -> one.tree().stageAndCheckVersion(7, new Manifest(List.of(numbered)), written -> {}));
  }

  /** Otherwise the outdated files underneath the mount point would be published to all members. */
  @Test
  void unmountingDirectoryDoesNotCountAsLocalEdit() throws Exception {
    two.write("a", "of the package");
    String real = Files.createDirectory(dir.resolve("real")).toString();
    String at = two.etc.toString();
    assumeTrue(
        ExternalCommand.run(List.of("mount", "--bind", real, at)).exitCode() == 0, "root mounts");
    try {
      two.applyVersion(7, one.write("a", "1").collect(), one);
      assertThat(two.tree().installedVersion()).isEqualTo(7);
    } finally {
      ExternalCommand.run(List.of("umount", "-l", at)).assertSuccess();
    }

    assertThat(two.tree().installedVersion()).isZero();
  }

  /**
   * Commands such as {@code rsync --delete} and {@code git clean} can delete the .ssyncd directory.
   */
  @Test
  void installedVersionIsRememberedWhenMetadataDirectoryIsDeleted() throws Exception {
    two.applyVersion(7, one.write("a", "1").collect(), one);
    OwnFiles.deleteRecursively(two.etc.resolve(".ssyncd"));
    two.write("a", "edited");

    assertThat(two.tree().installedVersion()).isEqualTo(7);
    assertThat(two.collect().entries()).hasSize(1);
    assertThat(two.open(BeforeDiskWriteHook.NONE).installedVersion())
        .as("it is written again")
        .isEqualTo(7);
  }

  /** Deployments and manual rollbacks often rename a prepared directory into place. */
  @Test
  void renamingAnotherDirectoryIntoPlaceCountsAsLocalEdit() throws Exception {
    two.applyVersion(7, one.write("a", "1").collect(), one);
    Path older = two.etc.resolveSibling("older");
    ExternalCommand.run(List.of("cp", "-a", two.etc.toString(), older.toString())).assertSuccess();
    two.applyVersion(8, one.write("a", "2").collect(), one);
    two.tree().scan(ScanDepth.CHANGED_FILES);
    Files.move(two.etc, two.etc.resolveSibling("bad"));
    assertThat(two.tree().installedVersion()).as("somebody is at it").isEqualTo(8);
    Files.move(older, two.etc);

    assertThat(two.tree().installedVersion()).isEqualTo(8);
    await("the next scan").atMost(30, TimeUnit.SECONDS).until(two.tree()::isScanDue);
    assertThat(ManifestCodec.digestIgnoringTimes(two.collect()))
        .isNotEqualTo(ManifestCodec.digestIgnoringTimes(one.collect()));
    assertThat(two.tree().installedVersion()).isEqualTo(8);
    assertThat(two.read("a")).isEqualTo("1");
  }

  @Test
  void discardingStagedVersionDoesNotAffectLaterInstalls() throws Exception {
    Manifest first = one.write("a", "1").collect();
    two.applyVersion(7, first, one);
    Manifest second = one.write("a", "2").collect();
    two.fetch(second, one);
    two.tree().stageAndCheckVersion(8, second, written -> {});
    two.tree().discardStagedVersion(8);
    assertThat(two.etc.resolve(".ssyncd/8")).doesNotExist();

    two.applyVersion(9, second, one);
    assertThat(TestHost.installMergingEdits(two.tree(), 7, first)).isFalse();
    assertThat(two.read("a")).isEqualTo("1");
    assertThat(two.tree().installedVersion()).isEqualTo(7);
  }
}
