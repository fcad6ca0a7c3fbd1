package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetContentValidator;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.log.file.OwnFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that ssyncd reports every local change that applying a version undoes. Each test starts
 * with version 7 applied on the second host.
 */
@Tag("files")
class RevertedLocalChangesTest {
  @TempDir Path dir;
  private TestHost one;
  private TestHost two;
  private Manifest first;

  @BeforeEach
  void setUp() throws Exception {
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
    one.write("a", "1").write("b", "1").write("c", "1").write("d/x", "1");
    chmod(one, "a", 0644);
    chmod(one, "d", 0777);
    first = one.collect();
    two.applyVersion(7, first, one);
  }

  @AfterEach
  void tearDown() {
    one.close();
    two.close();
  }

  private static void chmod(TestHost host, String path, int mode) throws IOException {
    Files.setAttribute(host.etc.resolve(path), "unix:mode", mode);
  }

  private static void assumeRoot() {
    assumeTrue("root".equals(System.getProperty("user.name")), "this needs root");
  }

  /**
   * Returns each undone local change as "path cause", followed by the conflict copy's content or a
   * description of the change.
   */
  private List<String> describeUndoneChanges() throws IOException {
    List<String> all = new ArrayList<>();
    for (OverwrittenLocalEdit each : two.tree().listOverwrittenLocalEdits()) {
      String what =
          each.hasConflictCopy()
              ? two.read(each.conflictCopyPath())
              : each.undoneOwnerAndMode().split(" and ", -1)[0];
      all.add(each.path() + " " + each.cause() + " " + what);
    }
    return all;
  }

  private void rollBack(long version, Manifest edited) throws Exception {
    two.tree().stageAndCheckVersion(7, first, written -> {});
    two.tree().installVersion(7, first, OverwriteCause.ROLLED_BACK, true);
    two.tree().saveRolledBackChangesAsConflictCopies(version, edited, first);
  }

  @Test
  void reportsRolledBackChangesUntilTheyArePublishedAgain() throws Exception {
    chmod(two, "a", 0600);
    OwnFiles.deleteRecursively(two.etc.resolve("d"));
    Manifest edited = two.collect();
    two.tree().markPublishedVersionAsInstalled(8, edited);
    rollBack(8, edited);
    two.open(BeforeDiskWriteHook.NONE).deleteRedundantConflictCopies(9, first);
    assertThat(describeUndoneChanges())
        .containsExactly("a ROLLED_BACK mode 0600", "d/x ROLLED_BACK deleted");

    two.applyVersion(10, edited, two);
    assertThat(two.tree().deleteRedundantConflictCopies(10, edited)).isTrue();
    assertThat(describeUndoneChanges()).isEmpty();
  }

  @Test
  void reportsLocalEditsThatWereRevertedAfterFailingValidation() throws Exception {
    assumeRoot();
    chmod(two, "a", 0600);
    Files.delete(two.etc.resolve("b"));
    Files.setAttribute(two.etc.resolve("c"), "unix:uid", 54321);
    two.tree().installVersion(7, first, OverwriteCause.CHECK_FAILED, false);
    assertThat(describeUndoneChanges())
        .hasSize(3)
        .contains("a CHECK_FAILED mode 0600", "b CHECK_FAILED deleted");
    assertThat(two.tree().listOverwrittenLocalEdits())
        .anyMatch(each -> each.undoneOwnerAndMode().contains("owner 54321:"));
    two.tree().dismissConflictCopies();
    assertThat(two.open(BeforeDiskWriteHook.NONE).listOverwrittenLocalEdits()).isEmpty();
  }

  @Test
  void reportsConflictBetweenDeletionAndEdit() throws Exception {
    Files.delete(one.write("a", "theirs").etc.resolve("b"));
    Files.delete(two.write("b", "mine").etc.resolve("a"));
    Manifest next = one.collect();
    two.applyVersion(8, next, one);
    two.tree().deleteRedundantConflictCopies(8, next);
    assertThat(describeUndoneChanges())
        .containsExactly("a CONFLICT deleted", "b EDITED_HERE deleted");
  }

  @Test
  void reportsConflictWhenTwoMembersChmodTheSameFile() throws Exception {
    chmod(one, "a", 0640);
    chmod(two, "a", 0755);
    two.applyVersion(8, one.collect(), one);
    assertThat(describeUndoneChanges()).containsExactly("a CONFLICT mode 0755");
  }

  @Test
  void recreatedFileSurvivesDelayedDeletionFromPeer() throws Exception {
    Files.delete(one.etc.resolve("a"));
    Files.delete(two.etc.resolve("a"));
    two.tree().readManifestOfLiveDirectory();
    two.write("a", "again").applyVersion(8, one.collect(), one);
    assertThat(two.read("a")).isEqualTo("again");
    assertThat(describeUndoneChanges()).isEmpty();
  }

  @Test
  void restoreCommandRecreatesDeletedFileWithoutReportingConflict() throws Exception {
    Files.delete(two.etc.resolve("a"));
    two.tree().installVersion(7, first, OverwriteCause.LAST_KNOWN, false);
    assertThat(describeUndoneChanges()).isEmpty();
  }

  @Test
  void reportsConflictWhenInstallRecreatesLocallyDeletedFile() throws Exception {
    Files.delete(one.etc.resolve("a"));
    one.open(BeforeDiskWriteHook.NONE).installVersion(7, first, OverwriteCause.CONFLICT, true);
    assertThat(one.tree().listOverwrittenLocalEdits())
        .extracting(OverwrittenLocalEdit::path)
        .containsExactly("a");
  }

  @Test
  void rollbackSavesPublishedAndUnpublishedEditsAsConflictCopies() throws Exception {
    Manifest edited = two.write("a", "shared").write("b", "kept").collect();
    two.tree().markPublishedVersionAsInstalled(8, edited);
    two.write("a", "later");
    rollBack(8, edited);
    two.tree().saveRolledBackChangesAsConflictCopies(8, edited, first);
    assertThat(describeUndoneChanges())
        .containsExactlyInAnyOrder(
            "a CONFLICT later", "a ROLLED_BACK shared", "b ROLLED_BACK kept");
  }

  @ParameterizedTest
  @CsvSource({"rename,a,late", "delete,b,late", "rename,a,"})
  void concurrentLocalWriteSurvivesCrashDuringInstall(String step, String path, String text)
      throws Exception {
    Files.delete(one.etc.resolve("b"));
    Manifest next = one.write("a", "2").collect();
    two.open(
        what -> {
          if (what.equals("discard " + path)) {
            throw new IllegalStateException("crash");
          }
          try {
            if (text != null && what.equals(step + " " + path)) {
              two.write(path, text);
            }
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
    assertThatThrownBy(() -> two.applyVersion(8, next, one)).hasMessage("crash");
    assertThat(two.open(BeforeDiskWriteHook.NONE).resumeInterruptedInstall()).isEqualTo(8);
    assertThat(describeUndoneChanges())
        .isEqualTo(text == null ? List.of() : List.of(path + " BEING_WRITTEN late"));
  }

  @Test
  void directoryDeletedDuringVersionInstallStaysDeleted() throws Exception {
    Manifest next = one.write("a", "2").collect();
    two.open(
        what -> {
          if (what.equals("rename a")) {
            assertThat(two.etc.resolve("d/x").toFile().delete()).isTrue();
            assertThat(two.etc.resolve("d").toFile().delete()).isTrue();
          }
        });

    two.applyVersion(8, next, one);

    assertThat(two.read("a")).isEqualTo("2");
    assertThat(two.etc.resolve("d")).doesNotExist();
    assertThat(describeUndoneChanges()).isEmpty();
  }

  @Test
  void reportsLocalChmodOverwrittenByConcurrentInstall() throws Exception {
    two.open(
        what -> {
          try {
            if (what.equals("rename a")) {
              chmod(two, "a", 0600);
            }
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        });
    two.applyVersion(8, one.write("a", "2").collect(), one);
    assertThat(describeUndoneChanges()).containsExactly("a BEING_WRITTEN mode 0600");
  }

  @ParameterizedTest
  @ValueSource(ints = {253, 255})
  void conflictCopyNamesStayWithinFileNameLengthLimit(int length) throws Exception {
    String name = "n".repeat(length);
    List<String> expected = new ArrayList<>();
    for (int round = 0; round < 4; round++) {
      two.write(name, "edit " + round)
          .tree()
          .installVersion(7, first, OverwriteCause.LAST_KNOWN, false);
      expected.add(name + " LAST_KNOWN edit " + round);
    }
    assertThat(describeUndoneChanges()).isEqualTo(expected);
  }

  private void configureCheckAndReload() {
    assumeRoot();
    if (two.check.isEmpty()) {
      two.check.add("/bin/true");
    }
    two.reload.addAll(List.of("/usr/bin/touch", dir.resolve("reloaded").toString()));
    two.open(BeforeDiskWriteHook.NONE);
  }

  @Test
  void directoryWithStickyBitDoesNotBlockServiceReload() throws Exception {
    configureCheckAndReload();
    chmod(two, "d", 01777);
    two.write("b", "pending").applyVersion(8, one.write("a", "2").collect(), one);
    two.tree().runReloadCommand();
    assertThat(dir.resolve("reloaded")).exists();
    assertThat(two.collect().byPath().get("d")).isEqualTo(first.byPath().get("d"));
  }

  /**
   * If the check command rejects a withheld file, the reload must succeed after that file has been
   * moved to a conflict copy.
   */
  @ParameterizedTest
  @ValueSource(strings = {"link", "large", "device", "owner", "deep"})
  void unpublishableFilesDoNotPermanentlyBlockServiceReload(String kind) throws Exception {
    if (!kind.equals("owner")) {
      two.check.addAll(List.of("/bin/sh", "-c", "! ls \"$0\" | grep -x odd", two.etc.toString()));
    }
    configureCheckAndReload();
    Path odd = two.etc.resolve("odd");
    switch (kind) {
      case "link" -> two.link("odd", "/outside");
      case "large" -> {
        try (RandomAccessFile file = new RandomAccessFile(odd.toFile(), "rw")) {
          file.setLength(FileSetContentValidator.MAX_FILE_BYTES + 1);
        }
      }
      case "device" ->
          assumeTrue(
              new ProcessBuilder("mknod", odd.toString(), "c", "1", "3").start().waitFor() == 0);
      case "owner" -> Files.setAttribute(two.etc.resolve("b"), "unix:uid", 54321);
      default -> two.write("odd/".repeat(FileSetContentValidator.MAX_DEPTH + 1) + "x", "1");
    }
    Manifest next = one.write("a", "2").collect();
    two.applyVersion(8, next, one);
    if (!kind.equals("owner")) {
      assertThatThrownBy(two.tree()::runReloadCommand)
          .isInstanceOf(ReloadBlockedByLocalEditsException.class);
      two.tree().stageAndCheckVersion(8, next, written -> {});
      two.tree().installVersion(8, next, OverwriteCause.CHECK_FAILED, false);
      assertThat(two.tree().listOverwrittenLocalEdits())
          .singleElement()
          .matches(OverwrittenLocalEdit::hasConflictCopy);
    }
    two.tree().runReloadCommand();
    assertThat(dir.resolve("reloaded")).exists();
  }
}
