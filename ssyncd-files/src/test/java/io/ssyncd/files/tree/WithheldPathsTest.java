package io.ssyncd.files.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.OverwrittenLocalEdit.OverwriteCause;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.files.UnpublishablePath.UnpublishableReason;
import io.ssyncd.testkit.ExternalCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import jnr.ffi.LibraryLoader;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests single paths that cannot be replicated. Each test starts with version 7 installed on {@code
 * host}.
 */
@Tag("files")
class WithheldPathsTest {
  @TempDir Path dir;
  private TestHost host;
  private TestHost other;
  private Manifest base;

  /** The part of the C library that the tests call. */
  public interface LibC {
    int capset(int[] header, int[] capabilities);
  }

  @BeforeEach
  void setUp() throws Exception {
    host = new TestHost(dir.resolve("host"));
    other = new TestHost(dir.resolve("other"));
    other.write("shop.pem", "old").write("map", "1");
    base = other.write("certs/a", "a").write("certs/b", "b").write("certs/c", "c").collect();
    host.applyVersion(7, base, other);
  }

  @AfterEach
  void tearDown() {
    host.close();
    other.close();
  }

  private static void assumeRoot() {
    assumeTrue("root".equals(System.getProperty("user.name")), "this needs root");
  }

  private String runShell(String script) {
    return ExternalCommand.run(host.etc, List.of("sh", "-ec", script)).assertSuccess().stdout();
  }

  /** Runs a task in a new thread without capabilities, so that file modes also apply to root. */
  private static <T> T callWithoutCapabilities(Callable<T> task) throws Exception {
    FutureTask<T> result =
        new FutureTask<>(
            () -> {
              int version3 = 0x20080522;
              LibC libc = LibraryLoader.create(LibC.class).load("c");
              assertThat(libc.capset(new int[] {version3, 0}, new int[6])).isZero();
              return task.call();
            });
    new Thread(result).start();
    return result.get();
  }

  /** Checks that an edit of shop.pem is published, and that every other path stays as it was. */
  private void assertOnlyOtherEditIsPublished(String path, UnpublishableReason cause)
      throws Exception {
    host.write("shop.pem", "new");
    Manifest next = callWithoutCapabilities(() -> host.tree().scan(ScanDepth.ALL_FILES));

    assertThat(host.tree().pathsWithheldFromPublishing())
        .containsExactly(new UnpublishablePath(path, cause));
    assertThat(callWithoutCapabilities(() -> host.tree().prepareFilesForPublishing(base, false)))
        .isEqualTo(next);
    assertThat(host.tree().pathsOmittedFromLastPublish())
        .containsExactly(new UnpublishablePath(path, cause));
    assertThat(next.byPath().keySet()).isEqualTo(base.byPath().keySet());
    assertThat(next.entries())
        .filteredOn(entry -> !base.entries().contains(entry))
        .singleElement()
        .matches(entry -> entry.path().equals("shop.pem"));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "dump.bin | SIZE       | truncate -s 17M dump.bin",
        "map      | SIZE       | truncate -s 17M map",
        "out      | OUTSIDE    | ln -s /etc/passwd out",
        "certs    | OUTSIDE    | rm -r certs; ln -s ../elsewhere certs",
        "map      | LENGTH     | ln -sf $(printf 'a/%.0s' $(seq 600))b map",
        "map      | SPECIAL    | rm map; mkfifo map",
        "null     | SPECIAL    | mknod null c 1 3",
        "map      | UNREADABLE | chmod 0 map",
        "certs    | UNREADABLE | chmod 0 certs",
        "certs    | STICKY     | chmod 1777 certs; touch certs/upload"
      })
  void withholdsOnePathAndPublishesOtherEdits(String path, UnpublishableReason cause, String script)
      throws Exception {
    assumeRoot();
    runShell(script);
    assertOnlyOtherEditIsPublished(path, cause);
  }

  @Test
  void withholdsPathThatIsTooDeep() throws Exception {
    String deepest = "d/".repeat(31) + "d";
    host.write(deepest + "/file", "1");

    assertThat(host.tree().scan(ScanDepth.CHANGED_FILES).byPath()).containsKey(deepest);
    assertThat(host.tree().pathsWithheldFromPublishing())
        .containsExactly(new UnpublishablePath(deepest + "/file", UnpublishableReason.LENGTH));
  }

  @Test
  void publishesFileOnceItIsSmallEnough() throws Exception {
    runShell("truncate -s 17M map");
    assertThat(host.tree().scan(ScanDepth.CHANGED_FILES)).isEqualTo(base);

    runShell("truncate -s 16M map");

    assertThat(host.tree().scan(ScanDepth.CHANGED_FILES).byPath().get("map").size())
        .isEqualTo(16 << 20);
    assertThat(host.tree().pathsWithheldFromPublishing()).isEmpty();
  }

  @Test
  void publishingFromAnotherDirectoryTakesAllFilesOrNone() {
    runShell("truncate -s 17M dump.bin");
    assertThatThrownBy(() -> other.tree().prepareFilesForPublishing(host.etc, base, false))
        .hasMessageStartingWith("dump.bin exceeds the limit of 16 MiB");
  }

  /** The withheld files are the majority, but the directory must not count as emptied. */
  @Test
  void incomingEditLeavesWithheldFilesInPlace() throws Exception {
    runShell("truncate -s 17M certs/*");
    Manifest next = other.write("shop.pem", "new").collect();

    assertThat(host.applyVersion(8, next, other)).isFalse();

    assertThat(host.read("shop.pem")).isEqualTo("new");
    assertThat(host.etc.resolve("certs/a")).hasSize(17 << 20);
    assertThat(host.tree().scan(ScanDepth.CHANGED_FILES)).isEqualTo(next);
  }

  @Test
  void incomingDeletionLeavesWithheldFileInPlace() throws Exception {
    runShell("truncate -s 17M map");
    Files.delete(other.etc.resolve("map"));

    host.applyVersion(8, other.collect(), other);

    assertThat(host.etc.resolve("map")).hasSize(17 << 20);
  }

  @Test
  void savesWithheldFileAsConflictCopyBeforeReplacingIt() throws Exception {
    runShell("truncate -s 17M map");

    host.applyVersion(8, other.write("map", "2").collect(), other);

    assertThat(host.read("map")).isEqualTo("2");
    assertThat(host.tree().listOverwrittenLocalEdits())
        .singleElement()
        .satisfies(copy -> assertThat(host.etc.resolve(copy.conflictCopyPath())).hasSize(17 << 20));
  }

  @Test
  void restoresWholeDirectoryWhenIncomingEditDisplacesWithheldLink() throws Exception {
    runShell("rm -r certs; ln -s ../elsewhere certs");
    Manifest next = other.write("certs/a", "new").collect();

    host.applyVersion(8, next, other);

    assertThat(host.tree().scan(ScanDepth.CHANGED_FILES)).isEqualTo(next);
    assertThat(host.tree().listOverwrittenLocalEdits())
        .map(OverwrittenLocalEdit::path)
        .containsExactly("certs");
  }

  @Test
  void checkBeforeReloadSeesWithheldFiles() throws Exception {
    assumeRoot();
    Path seen = dir.resolve("seen");
    host.check.addAll(
        List.of(
            "/bin/sh",
            "-c",
            "cd \"$0\"; stat -Lc %s dump.bin key > \"$1\"",
            host.etc.toString(),
            seen.toString()));
    host.open(BeforeDiskWriteHook.NONE);
    runShell("truncate -s 17M dump.bin; echo key > ../key; ln -s ../key key");

    host.tree().runReloadCommand();

    assertThat(seen).hasContent((17 << 20) + "\n4");
    assertThat(host.names()).contains("dump.bin", "key");
  }

  @ParameterizedTest
  @ValueSource(strings = {"echo 2 > certs/a", "rm certs/a", "touch certs/new"})
  void installsOnlyVersionsThatLeaveMountPointAlone(String change) throws Exception {
    assumeRoot();
    runShell("mount -t tmpfs tmpfs certs; echo mine > certs/a");
    try {
      assertOnlyOtherEditIsPublished("certs", UnpublishableReason.MOUNT);
      Manifest next = other.write("map", "2").collect();
      host.applyVersion(8, next, other);
      host.tree().installVersion(8, next, OverwriteCause.LAST_KNOWN, false);
      assertThat(host.read("map")).isEqualTo("2");

      ExternalCommand.run(other.etc, List.of("sh", "-ec", change)).assertSuccess();
      assertThatThrownBy(() -> host.applyVersion(9, other.collect(), other))
          .isInstanceOf(FileSetRefusedException.class)
          .hasMessageContaining("certs is a mount point");
      assertThat(runShell("cat certs/*")).isEqualTo("mine\n");
    } finally {
      runShell("umount certs");
    }
  }

  @Test
  void replicatesName4913ExceptForTheEmptyFileOfVim() throws Exception {
    host.write("users/4913/avatar.png", "b").write("ids/4913", "id").write("4913", "");

    Manifest next = host.collect();
    other.applyVersion(8, next, host);

    assertThat(host.tree().pathsOmittedFromLastPublish()).isEmpty();
    assertThat(other.read("users/4913/avatar.png")).isEqualTo("b");
    assertThat(other.read("ids/4913")).isEqualTo("id");
    assertThat(other.names()).doesNotContain("4913");
    assertThat(other.write("ids/4913", "").collect().byPath().get("ids/4913").size())
        .as("emptying a published file does not delete it")
        .isZero();
  }
}
