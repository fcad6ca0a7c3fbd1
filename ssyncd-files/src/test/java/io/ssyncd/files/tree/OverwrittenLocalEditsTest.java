package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.files.ScanDepth;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests merging versions with local edits on a real disk, and the conflict copies of replaced
 * edits. Each test starts with version 7 applied on the second host.
 */
@Tag("files")
class OverwrittenLocalEditsTest {
  @TempDir Path dir;
  private TestHost one;
  private TestHost two;
  private Manifest first;

  @BeforeEach
  void setUp() throws Exception {
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
    first = one.write("a", "1").write("b", "1").write("c", "1").collect();
    two.applyVersion(7, first, one);
  }

  @AfterEach
  void tearDown() {
    one.close();
    two.close();
  }

  /** Returns each reported conflict copy as a string of the form "path cause content". */
  private List<String> describeConflictCopies() throws IOException {
    List<String> all = new ArrayList<>();
    for (OverwrittenLocalEdit each : two.tree().listOverwrittenLocalEdits()) {
      all.add(
          each.path()
              + " "
              + each.cause()
              + " "
              + (each.hasConflictCopy()
                  ? two.read(each.conflictCopyPath())
                  : each.undoneOwnerAndMode()));
    }
    return all;
  }

  private void applyConflictingVersion(long version, String local) throws Exception {
    two.write("a", local);
    two.applyVersion(version, one.write("a", "version " + version).collect(), one);
  }

  @Test
  void reportsConflictCopyAcrossRestartsUntilDismissed() throws Exception {
    two.write("b", "unrelated");
    applyConflictingVersion(8, "mine");
    two.open(BeforeDiskWriteHook.NONE);
    assertThat(describeConflictCopies()).containsExactly("a CONFLICT mine");
    assertThat(two.read("b")).isEqualTo("unrelated");

    two.tree().dismissConflictCopies();
    two.open(BeforeDiskWriteHook.NONE);
    assertThat(describeConflictCopies()).isEmpty();
    assertThat(two.readConflictCopy(8, "a")).isEqualTo("mine");
  }

  @Test
  void deletesConflictCopyOnceItsContentIsPublished() throws Exception {
    applyConflictingVersion(8, "mine");
    Manifest withIt = one.write("a", "mine").collect();
    two.tree().deleteRedundantConflictCopies(6, withIt);
    two.tree().deleteRedundantConflictCopies(9, one.write("a", "else").collect());
    assertThat(describeConflictCopies()).hasSize(1);

    assertThat(two.tree().deleteRedundantConflictCopies(10, withIt)).isTrue();
    assertThat(describeConflictCopies()).isEmpty();
    assertThat(two.tree().conflictDirectories()).isEmpty();
  }

  @Test
  void keepsConflictCopyThatIsStillOpenForWriting() throws Exception {
    try (OutputStream writer =
        Files.newOutputStream(two.etc.resolve("a"), StandardOpenOption.APPEND)) {
      two.applyVersion(8, one.write("a", "2").collect(), one);
      assertThat(two.tree().deleteRedundantConflictCopies(7, first)).isFalse();
      writer.write('!');
    }
    assertThat(two.tree().deleteRedundantConflictCopies(7, first)).isTrue();
    assertThat(describeConflictCopies()).containsExactly("a BEING_WRITTEN 1!");
  }

  /**
   * The user writes the file after ssyncd last checked it, immediately before ssyncd replaces or
   * deletes it.
   */
  @ParameterizedTest
  @CsvSource({
    "rename,a,true",
    "rename,a,false",
    "delete,b,true",
    "delete,b,false",
    "rename,new,true"
  })
  void savesLastMomentEditAsConflictCopy(String step, String path, boolean byRename)
      throws Exception {
    Files.delete(one.etc.resolve("b"));
    Manifest next = one.write("a", "2").write("new", "2").collect();
    Path file = two.etc.resolve(path);
    two.open(
        diskOperation -> {
          try {
            if (diskOperation.equals(step + " " + path)) {
              Path written = Files.writeString(byRename ? dir.resolve("temporary") : file, "late");
              Files.move(written, file, StandardCopyOption.ATOMIC_MOVE);
            }
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
    two.applyVersion(8, next, one);
    assertThat(describeConflictCopies()).containsExactly(path + " BEING_WRITTEN late");
    assertThat(two.names()).containsExactly("a", "c", "new");
  }

  @Test
  void prunesConflictCopiesOnlyAfterOperatorDismissesThem() throws Exception {
    for (int version = 8; version < 13; version++) {
      applyConflictingVersion(version, "mine " + version);
    }
    assertThat(describeConflictCopies()).hasSize(5);
    two.tree().dismissConflictCopies();
    applyConflictingVersion(13, "last");
    assertThat(two.tree().conflictDirectories()).hasSize(1 + two.set().keep());
  }

  @Test
  void rejectsConflictingVersionWhenConflictCopiesReachSizeLimit() throws Exception {
    applyConflictingVersion(8, "mine");
    try (RandomAccessFile copy =
        new RandomAccessFile(two.etc.resolve(".ssyncd/aside/8/a").toFile(), "rw")) {
      copy.setLength(ConflictCopies.MAX_BYTES);
    }
    two.applyVersion(9, one.write("b", "2").collect(), one);
    assertThatThrownBy(() -> applyConflictingVersion(10, "again"))
        .isInstanceOf(FileSetRefusedException.class)
        .hasMessageContaining("files dismiss");
    assertThat(two.read("a")).isEqualTo("again");
    two.tree().dismissConflictCopies();
    applyConflictingVersion(10, "again");
    assertThat(describeConflictCopies()).containsExactly("a CONFLICT again");
  }

  @Test
  void conflictCopiesMadeByOlderSsyncdReleaseAreNotReported() throws Exception {
    two.write(".ssyncd/aside/5/a", "old");
    assertThat(two.open(BeforeDiskWriteHook.NONE).listOverwrittenLocalEdits()).isEmpty();
    assertThat(two.tree().conflictDirectories()).hasSize(1);
  }

  @Test
  void rollbackSavesRevertedEditsAsConflictCopies() throws Exception {
    two.tree()
        .markPublishedVersionAsInstalled(8, two.write("a", "bad").write("new", "bad").collect());
    two.write("b", "pending");
    two.tree().stageAndCheckVersion(7, first, written -> {});
    two.tree().installVersion(7, first, OverwriteCause.ROLLED_BACK, true);
    assertThat(describeConflictCopies())
        .containsExactlyInAnyOrder("a ROLLED_BACK bad", "new ROLLED_BACK bad");
    assertThat(two.names()).containsExactly("a", "b", "c");
    assertThat(two.read("b")).isEqualTo("pending");
  }

  @Test
  void keepsNewerLocalEditWhenPeerPublishesTheOlderOne() throws Exception {
    two.write("a", "step 1").tree().recordLocalEditsInHistory();
    two.write("a", "step 2");
    two.applyVersion(8, one.write("a", "step 1").collect(), one);
    assertThat(two.read("a")).isEqualTo("step 2");
    assertThat(describeConflictCopies()).isEmpty();
  }

  @Test
  void mergesConcurrentEditAndChmodOfOneFile() throws Exception {
    Files.setAttribute(two.write("b", "mine").etc.resolve("a"), "unix:mode", 0600);
    Files.setAttribute(one.write("a", "2").etc.resolve("b"), "unix:mode", 0640);
    two.applyVersion(8, one.collect(), one);
    assertThat(two.read("a") + " " + two.read("b")).isEqualTo("2 mine");
    assertThat(FileStat.of(two.etc.resolve("a")).permissions()).isEqualTo(0600);
    assertThat(FileStat.of(two.etc.resolve("b")).permissions()).isEqualTo(0640);
  }

  @Test
  void pathCreatedOnTwoMembersKeepsOnlyCommonPermissions() throws Exception {
    Files.setAttribute(two.write("keys/mine", "1").etc.resolve("keys"), "unix:mode", 0700);
    Files.setAttribute(one.write("keys/theirs", "1").etc.resolve("keys"), "unix:mode", 0755);
    Files.setAttribute(two.write("same", "1").etc.resolve("same"), "unix:mode", 0604);
    Files.setAttribute(one.write("same", "1").etc.resolve("same"), "unix:mode", 0640);
    two.applyVersion(8, one.collect(), one);
    assertThat(FileStat.of(two.etc.resolve("keys")).permissions()).isEqualTo(0700);
    assertThat(FileStat.of(two.etc.resolve("same")).permissions()).isEqualTo(0600);
    assertThat(two.etc.resolve("keys/theirs")).exists();
    assertThat(describeConflictCopies()).isEmpty();
  }

  /**
   * After the first missing file has been restored, the remaining deletions could be mistaken for
   * an ordinary local edit.
   */
  @Test
  void crashRecoveryFinishesRestoringFilesAfterMassDeletion() throws Exception {
    Files.delete(two.etc.resolve("a"));
    Files.delete(two.etc.resolve("b"));
    two.write("c", "foreign");
    Manifest next = one.write("d", "1").collect();
    applyVersionAndCrashAt("rename b", next);

    two.open(BeforeDiskWriteHook.NONE).scan(ScanDepth.ALL_FILES);
    assertThat(two.names()).containsExactly("a", "b", "c", "d");
    assertThat(describeConflictCopies())
        .containsExactly("a EMPTIED deleted", "b EMPTIED deleted", "c EMPTIED foreign");
  }

  @Test
  void filesLeftByInterruptedInstallAreNotTreatedAsLocalEdits() throws Exception {
    applyVersionAndCrashAt("rename b", one.write("a", "2").write("b", "2").collect());
    TestHost.installMergingEdits(two.open(BeforeDiskWriteHook.NONE), 7, first);
    assertThat(two.read("a")).isEqualTo("1");
    assertThat(describeConflictCopies()).isEmpty();
  }

  private void applyVersionAndCrashAt(String step, Manifest next) {
    two.open(
        diskOperation -> {
          if (diskOperation.equals(step)) {
            throw new IllegalStateException("crash");
          }
        });
    assertThatThrownBy(() -> two.applyVersion(8, next, one)).hasMessage("crash");
  }

  @Test
  void savingConflictCopyDoesNotFollowSymlinks() throws Exception {
    Path outside = Files.createDirectory(dir.resolve("outside"));
    two.link("d", outside.toString())
        .tree()
        .installVersion(7, first, OverwriteCause.LAST_KNOWN, false);
    two.write("d/x", "mine").tree().installVersion(7, first, OverwriteCause.LAST_KNOWN, false);
    assertThat(outside).isEmptyDirectory();
    assertThat(two.readConflictCopy(7, "d~/x")).isEqualTo("mine");
  }

  /**
   * Configures a reload command, and a check command that fails only if both files "a" and "b"
   * differ from version 7.
   */
  private void configureCheckAndReload() {
    assumeTrue("root".equals(System.getProperty("user.name")), "only root makes a mount namespace");
    two.check.addAll(
        List.of(
            "/bin/sh",
            "-c",
            "cd \"$1\"; test $(cat a b | tr -d 1 | wc -c) -lt 2",
            "check",
            two.etc.toString()));
    two.reload.addAll(List.of("/usr/bin/touch", dir.resolve("reloaded").toString()));
  }

  @Test
  void skipsServiceReloadIfLocalEditsMakeCheckCommandFail() throws Exception {
    configureCheckAndReload();
    two.open(BeforeDiskWriteHook.NONE);
    two.write("b", "2").applyVersion(8, one.write("a", "2").collect(), one);
    assertThatThrownBy(two.tree()::runReloadCommand)
        .isInstanceOf(ReloadBlockedByLocalEditsException.class);
    assertThat(dir.resolve("reloaded")).doesNotExist();
  }

  @Test
  void editingFileDuringCheckCommandBlocksReload() throws Exception {
    configureCheckAndReload();
    two.write("a", "2").open(editAfterEachCheck("b", () -> "2"));
    assertThatThrownBy(two.tree()::runReloadCommand)
        .isInstanceOf(ReloadBlockedByLocalEditsException.class);
    assertThat(dir.resolve("reloaded")).doesNotExist();
  }

  @Test
  void constantlyChangingFileDoesNotBlockServiceReload() throws Exception {
    configureCheckAndReload();
    AtomicInteger checks = new AtomicInteger();
    two.write("a", "2").open(editAfterEachCheck("c", () -> "check " + checks.incrementAndGet()));
    two.tree().runReloadCommand();
    assertThat(checks.get()).isBetween(2, DiskFileSetTree.MAX_CHECKS);
    assertThat(dir.resolve("reloaded")).exists();
  }

  /**
   * Returns an observer that edits the file after each successful check. It detects the end of a
   * check by the deletion of staging directory 0.
   */
  private BeforeDiskWriteHook editAfterEachCheck(String path, Supplier<String> text) {
    return diskOperation -> {
      try {
        if (diskOperation.equals("delete 0")) {
          two.write(path, text.get());
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    };
  }

  @Test
  void savingManyConflictCopiesWritesIndexFileOnce() throws Exception {
    for (int link = 0; link < 20; link++) {
      two.link("link-" + link, "/outside");
    }
    List<String> steps = new ArrayList<>();
    two.open(steps::add).installVersion(7, first, OverwriteCause.LAST_KNOWN, false);
    assertThat(two.tree().listOverwrittenLocalEdits()).hasSize(20);
    assertThat(steps).containsOnlyOnce("write displaced");
  }
}
