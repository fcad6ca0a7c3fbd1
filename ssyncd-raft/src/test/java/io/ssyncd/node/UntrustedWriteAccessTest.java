package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.node.internal.Strangers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

public class UntrustedWriteAccessTest {
  /** The Linux user ID and group ID of {@code nobody}. */
  private static final int NOBODY = 65534;

  @TempDir Path dir;

  /**
   * Changes the owner ({@code uid}) or group ({@code gid}) of a file to {@code nobody}, without
   * following symlinks. Skips the test unless it runs as root.
   */
  public static void chownToNobody(Path file, String what) throws IOException {
    assumeTrue(
        Integer.valueOf(0).equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid")),
        "needs root to give files away");
    Files.setAttribute(file, "unix:" + what, NOBODY, LinkOption.NOFOLLOW_LINKS);
  }

  private static void chmod(int mode, Path file) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  private List<String> permissionProblems(Path file) throws IOException {
    return new Strangers().ways(file).stream().map(Strangers.Way::text).toList();
  }

  @Test
  void acceptsFilesOwnedByTheCurrentUser() throws IOException {
    Path file = Files.createFile(dir.resolve("f"));
    chmod(0755, dir);
    assertThat(permissionProblems(file)).isEmpty();
    assertThat(permissionProblems(dir.resolve("not/there"))).isEmpty();
  }

  @Test
  void suggestsChmodForWorldWritableFileOrAncestorDirectory() throws IOException {
    Path above = Files.createDirectories(dir.resolve("a/b")).getParent();
    Path file = Files.createFile(above.resolve("b/f"));
    chmod(0777, above);
    chmod(0666, file);
    assertThat(permissionProblems(file))
        .containsExactly(
            "every user can write to " + file + "; to fix this: chmod o-w " + file,
            "every user can write to " + above + "; to fix this: chmod o-w " + above);
    assertThat(permissionProblems(above.resolve("missing"))).hasSize(1);
  }

  /**
   * In a directory with the sticky bit, other users cannot replace an existing file, but can create
   * a missing one.
   */
  @Test
  void stickyBitProtectsOnlyExistingFiles() throws IOException {
    Path file = Files.createFile(dir.resolve("f"));
    chmod(01777, dir);
    assertThat(permissionProblems(file)).isEmpty();
    assertThat(permissionProblems(dir.resolve("missing")))
        .containsExactly(
            "every user can write to "
                + dir
                + "; to fix this: use a directory that only root can write to");
  }

  @Test
  void groupWriteAccessIsReportedOnlyForUntrustedGroups() throws IOException {
    Path file = Files.createFile(dir.resolve("f"));
    chmod(0775, dir);
    assertThat(new Strangers(dir).ways(file)).isEmpty();
    chownToNobody(dir, "gid");
    assertThat(permissionProblems(file)).singleElement().asString().endsWith("chmod g-w " + dir);
  }

  @Test
  void reportsFileOwnedByUserOtherThanRootOrDaemonUser() throws IOException {
    Path file = Files.createFile(dir.resolve("f"));
    chownToNobody(file, "uid");
    assertThat(permissionProblems(file))
        .singleElement()
        .asString()
        .startsWith("user nobody owns " + file);
    assertThat(new Strangers(file).ways(file)).isEmpty();
  }

  @Test
  void reportsSymlinkThatAnotherUserControls() throws IOException {
    Path open = Files.createDirectory(dir.resolve("open"));
    Path link = Files.createSymbolicLink(open.resolve("link"), Files.createFile(dir.resolve("f")));
    assertThat(Strangers.link(link)).isEmpty();
    chmod(0777, open);
    assertThat(permissionProblems(link)).singleElement().asString().endsWith("chmod o-w " + open);
    chmod(0755, open);
    chownToNobody(link, "uid");
    assertThat(permissionProblems(link))
        .singleElement()
        .asString()
        .startsWith("user nobody owns " + link);
    assertThat(Strangers.link(link)).get().asString().contains("user nobody");
  }
}
