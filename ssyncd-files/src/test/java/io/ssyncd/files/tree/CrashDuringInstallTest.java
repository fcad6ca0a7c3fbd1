package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.log.file.OwnFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Simulates a crash before each disk write of a version switch in turn, and verifies that a
 * restarted daemon completes the switch.
 */
@Tag("files")
class CrashDuringInstallTest {
  @TempDir Path dir;
  private String lastDiskOperation = "";

  /** Simulates a killed process. It extends Error so that no exception handler cleans up. */
  private static final class Killed extends Error {
    private static final long serialVersionUID = 1;
  }

  private BeforeDiskWriteHook crashingObserver(int step) {
    int[] left = {step};
    return diskOperation -> {
      lastDiskOperation = diskOperation;
      if (left[0]-- == 0) {
        throw new Killed();
      }
    };
  }

  @Test
  void completesInterruptedInstallAfterRestart() throws Exception {
    for (int step : new int[] {3, 12, 20}) {
      crashAtStepAndVerifyRecovery(step);
    }
  }

  @Test
  void recoveryFinishesVersionInstallAfterCrashAtEveryStep() throws Exception {
    int step = 0;
    while (crashAtStepAndVerifyRecovery(step)) {
      step++;
    }
    assertThat(step).isGreaterThan(20);
  }

  /** Otherwise the partly restored files would be published as a local edit. */
  @Test
  void interruptedRestoreIsCompletedOnRestart() throws Exception {
    try (TestHost one = new TestHost(dir)) {
      Manifest first = one.write("a", "1").write("b", "1").collect();
      one.tree().markPublishedVersionAsInstalled(7, first);
      one.write("a", "wrong").write("b", "wrong");
      DiskFileSetTree tree =
          one.open(
              diskOperation -> {
                if (diskOperation.equals("rename b")) {
                  throw new Killed();
                }
              });
      tree.stageAndCheckVersion(7, first, written -> {});
      assertThatThrownBy(() -> tree.installVersion(7, first, OverwriteCause.LAST_KNOWN, false))
          .isInstanceOf(Killed.class);

      Manifest found = one.open(BeforeDiskWriteHook.NONE).scan(ScanDepth.ALL_FILES);

      assertThat(ManifestCodec.digestIgnoringTimes(found))
          .isEqualTo(ManifestCodec.digestIgnoringTimes(first));
    }
  }

  /**
   * Crashes a version switch before the given disk write and verifies recovery. Returns false if
   * the switch finished before reaching that write.
   */
  private boolean crashAtStepAndVerifyRecovery(int step) throws Exception {
    try (TestHost one = new TestHost(dir.resolve(step + "/one"));
        TestHost two = new TestHost(dir.resolve(step + "/two"))) {
      one.write("a", "1").write("b", "1").write("gone", "1").write("dir/x", "1").write("file", "1");
      one.link("link", "a").write("unwanted", "1").write("c", "1").write("d", "1");
      Manifest first = one.collect();
      two.applyVersion(7, first, one);
      two.write("a", "edited").write("gone", "edited").write("dir/mine", "new");
      two.write("own/file", "new");
      Files.delete(two.etc.resolve("unwanted"));

      OwnFiles.deleteRecursively(one.etc.resolve("dir"));
      Files.delete(one.etc.resolve("file"));
      Files.delete(one.etc.resolve("gone"));
      Files.delete(one.etc.resolve("link"));
      one.write("a", "2").write("dir", "2").write("file/x", "2").link("link", "b");
      Manifest next = one.collect();
      two.fetch(next, one);

      boolean killed = false;
      DiskFileSetTree tree = two.open(crashingObserver(step));
      try {
        tree.stageAndCheckVersion(8, next, written -> {});
        assertThat(TestHost.installMergingEdits(tree, 8, next)).isTrue();
      } catch (Killed e) {
        killed = true;
      }

      String crashDescription = "killed before: " + lastDiskOperation;
      tree = two.open(BeforeDiskWriteHook.NONE);
      Manifest found = tree.scan(ScanDepth.ALL_FILES);
      // The crash occurred before the version switch began, so apply the version again.
      if (tree.installedVersion() == 7) {
        assertThat(two.read("a")).as(crashDescription).isEqualTo("edited");
        tree.stageAndCheckVersion(8, next, written -> {});
        assertThat(TestHost.installMergingEdits(tree, 8, next)).as(crashDescription).isTrue();
        found = tree.scan(ScanDepth.ALL_FILES);
      }
      assertThat(tree.installedVersion()).as(crashDescription).isEqualTo(8);
      one.write("gone", "edited").write("own/file", "new");
      Files.delete(one.etc.resolve("unwanted"));
      assertThat(ManifestCodec.digestIgnoringTimes(found))
          .as(crashDescription)
          .isEqualTo(ManifestCodec.digestIgnoringTimes(one.collect()));
      assertThat(tree.listOverwrittenLocalEdits())
          .as(crashDescription)
          .extracting(OverwrittenLocalEdit::path)
          .containsExactlyInAnyOrder("a", "dir/mine", "gone");
      assertThat(two.readConflictCopy(8, "a")).as(crashDescription).isEqualTo("edited");
      assertThat(two.readConflictCopy(8, "dir/mine")).as(crashDescription).isEqualTo("new");
      assertThat(two.etc.resolve(".ssyncd/journal")).as(crashDescription).doesNotExist();
      return killed;
    }
  }
}
