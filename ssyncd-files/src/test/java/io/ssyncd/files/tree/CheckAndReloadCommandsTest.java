package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.UnpublishablePath;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests real check and reload commands. The check runs in a mount namespace that shows the staged
 * version at the path of the live directory.
 */
@Tag("files")
class CheckAndReloadCommandsTest {
  @TempDir Path dir;
  private TestHost one;
  private TestHost two;

  @BeforeEach
  void setUp() throws Exception {
    assumeTrue("root".equals(System.getProperty("user.name")), "only root makes a mount namespace");
    one = new TestHost(dir.resolve("one"));
    two = new TestHost(dir.resolve("two"));
  }

  @AfterEach
  void tearDown() {
    if (two != null) {
      one.close();
      two.close();
    }
  }

  /**
   * Sets the second host's check command to a shell script, which receives the file set's directory
   * as {@code $1}.
   */
  private void setCheckScript(String line) {
    two.check.addAll(List.of("/bin/sh", "-c", line, "check", two.etc.toString()));
  }

  @Test
  void filesWrittenByCheckCommandAreNotInstalled() throws Exception {
    Manifest next = one.write("new/a", "1").write("new/deep/b", "1").write("more/c", "1").collect();
    setCheckScript("cd \"$1\"; echo 1 >new/deep/cache; echo 22 >more/c; chmod 777 more");
    two.applyVersion(7, next, one);
    assertThat(ManifestCodec.digestIgnoringTimes(two.tree().scan(ScanDepth.ALL_FILES)))
        .isEqualTo(ManifestCodec.digestIgnoringTimes(next));
  }

  @Test
  void checkCommandSeesBothStagedAndLocalFiles() throws Exception {
    one.write("a.cfg", "old").write("b.cfg", "same").write("gone", "1").write("certs/c", "1");
    two.applyVersion(7, one.collect(), one);
    two.write("local", "mine").write("certs/x.sock", "mine");
    setCheckScript(
        "set -e; cd \"$1\"; grep -q new a.cfg; grep -q same b.cfg; test ! -e gone;"
            + " grep -q mine local; grep -q mine certs/x.sock");
    two.open(BeforeDiskWriteHook.NONE);
    Files.delete(one.etc.resolve("gone"));
    Manifest next = one.write("a.cfg", "new").collect();
    two.fetch(next, one);

    two.tree().stageAndCheckVersion(8, next, written -> {});

    assertThat(two.read("a.cfg")).isEqualTo("old");
    assertThat(two.etc.resolve(".ssyncd/8/a.cfg")).hasContent("new");
    assertThat(two.etc.resolve(".ssyncd/8/b.cfg")).doesNotExist();
    assertThat(TestHost.installMergingEdits(two.tree(), 8, next)).isFalse();
    assertThat(two.read("local")).isEqualTo("mine");
    assertThat(two.names()).containsExactly("a.cfg", "b.cfg", "certs", "local");
  }

  /**
   * A user may have edited the files again after publishing. The service must not load those edits
   * unchecked.
   */
  @Test
  void runsCheckCommandOnUnpublishedEditsBeforeReload() throws Exception {
    setCheckScript("! grep -q bad \"$1\"/a.cfg");
    two.reload.addAll(List.of("/bin/sh", "-c", "echo read >> " + dir.resolve("reloads")));
    two.write("a.cfg", "new");
    Manifest next = two.collect();
    two.tree().markPublishedVersionAsInstalled(8, next);
    two.write("a.cfg", "bad");
    assertThatThrownBy(() -> two.tree().runReloadCommand())
        .isInstanceOf(IOException.class)
        .hasMessageContaining("unpublished edits");
    assertThat(dir.resolve("reloads")).doesNotExist();
    two.write("a.cfg", "better");
    two.tree().runReloadCommand();
    assertThat(dir.resolve("reloads")).hasContent("read");
  }

  /** Failing the reload because of an open file would roll back a valid version on all members. */
  @Test
  void refusesServiceReloadWhileFileIsOpenForWriting() throws Exception {
    setCheckScript("true");
    two.tree().markPublishedVersionAsInstalled(8, two.write("a.cfg", "new").collect());
    try (OutputStream writer = Files.newOutputStream(two.etc.resolve("next.pem"))) {
      writer.write('h');
      assertThatThrownBy(() -> two.tree().runReloadCommand())
          .isInstanceOfSatisfying(
              ReloadBlockedByLocalEditsException.class,
              e -> assertThat(e.isFileStillBeingWritten()).isTrue())
          .hasMessageContaining(
              UnpublishablePath.describe(
                  List.of(
                      new UnpublishablePath(
                          "next.pem", UnpublishablePath.UnpublishableReason.OPEN))));
    }
    two.tree().runReloadCommand();
  }

  /**
   * Keeping files written by the check command would make members differ, or trigger an endless
   * series of new versions.
   */
  @Test
  void discardsFilesWrittenByCheckCommand() throws Exception {
    two.applyVersion(7, one.write("a.cfg", "old").write("b.cfg", "same").collect(), one);
    setCheckScript("cd \"$1\"; echo checked | tee -a a.cfg b.cfg > log");
    two.open(BeforeDiskWriteHook.NONE);
    Manifest next = one.write("a.cfg", "new").collect();
    two.applyVersion(8, next, one);
    assertThat(two.names()).containsExactly("a.cfg", "b.cfg");
    assertThat(two.read("a.cfg")).isEqualTo("new");

    Manifest edited = two.write("a.cfg", "edited").collect();
    two.tree().stageAndCheckVersion(9, edited, written -> {});
    two.tree().markPublishedVersionAsInstalled(9, edited);
    assertThat(ManifestCodec.digestIgnoringTimes(two.tree().scan(ScanDepth.ALL_FILES)))
        .isEqualTo(ManifestCodec.digestIgnoringTimes(edited));
    assertThat(two.read("a.cfg")).isEqualTo("edited");
  }

  @Test
  void checkCommandRunsOnTheDirectoryBeingPublished() throws Exception {
    Path from = Files.createDirectory(dir.resolve("from"));
    Files.writeString(from.resolve("a.cfg"), "new");
    two.write("a.cfg", "old");
    setCheckScript("grep -q new \"$1/a.cfg\"");

    assertThat(two.tree().prepareFilesForPublishing(from, Manifest.EMPTY, false).byPath())
        .containsOnlyKeys("a.cfg");
    assertThat(two.read("a.cfg")).isEqualTo("old");
    assertThatThrownBy(two::collect).hasMessageContaining("code 1");
  }

  @Test
  void reportsOutputOfFailedReload() throws Exception {
    two.reload.addAll(List.of("/bin/sh", "-c", "echo no such service; exit 5"));
    assertThatThrownBy(() -> two.tree().runReloadCommand())
        .isInstanceOf(FileSetRefusedException.class)
        .hasMessageContaining("no such service");
  }

  @Test
  void versionRefusedByCheckLeavesNoStagedFiles() throws Exception {
    one.write("a.cfg", "good");
    two.applyVersion(7, one.collect(), one);
    setCheckScript("echo \"line 3: $(cat \"$1/a.cfg\")\"; exit 4");
    two.open(BeforeDiskWriteHook.NONE);
    Manifest next = one.write("a.cfg", "wrong").collect();
    two.fetch(next, one);

    assertThatThrownBy(() -> two.tree().stageAndCheckVersion(8, next, written -> {}))
        .isInstanceOfSatisfying(
            FileSetRefusedException.class,
            e -> assertThat(e.reason()).isEqualTo(FileSetRefusedException.RefusalReason.CHECK))
        .hasMessageContaining("code 4")
        .hasMessageContaining("line 3: wrong");
    assertThat(two.read("a.cfg")).isEqualTo("good");
    assertThat(two.etc.resolve(".ssyncd/8")).doesNotExist();
  }
}
