package io.ssyncd.log.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PrivateFilePermissionsTest {
  @TempDir Path temporary;
  private Path directory;

  @BeforeEach
  void createWorldWritableDirectory() throws IOException {
    directory = setMode("rwxrwxrwx", Files.createDirectory(temporary.resolve("data")));
  }

  private static Path setMode(String mode, Path file) throws IOException {
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(mode));
  }

  private static String mode(Path file) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  void restrictsPermissionsToOwnerButSkipsSymlinkedFiles() throws IOException {
    Path file = setMode("rw-rw-rw-", Files.createFile(directory.resolve("a")));
    Path script = setMode("rwxr-xr-x", Files.createFile(directory.resolve("b")));
    Path outside = setMode("rw-r--r--", Files.createFile(temporary.resolve("c")));
    Files.createSymbolicLink(directory.resolve("link"), outside);

    OwnFiles.close(Files.createSymbolicLink(temporary.resolve("data-link"), directory));

    assertThat(mode(directory)).isEqualTo("rwx------");
    assertThat(mode(file)).isEqualTo("rw-------");
    assertThat(mode(script)).as("it may be a hook").isEqualTo("rwx------");
    assertThat(mode(outside)).isEqualTo("rw-r--r--");
  }

  /**
   * Restricting a shared directory such as /var/lib to one user would break the host's other
   * daemons.
   */
  @Test
  void keepsPermissionsOfDirectorySharedWithOtherPrograms() throws IOException {
    Path theirs = setMode("rwxr-xr-x", Files.createDirectory(directory.resolve("postgresql")));
    OwnFiles.close(directory);
    assertThat(mode(directory)).isEqualTo("rwxrwxrwx");

    setMode("rwx------", theirs);
    Files.setAttribute(directory, "unix:mode", 01777);
    OwnFiles.close(directory);
    assertThat(mode(directory)).as("as /tmp").isEqualTo("rwxrwxrwx");

    Files.setAttribute(directory, "unix:mode", 0755);
    OwnFiles.close(directory);
    assertThat(mode(directory)).as("lost+found").isEqualTo("rwx------");
  }

  @Test
  void keepsDirectoryPermissionsIfItContainsAnotherUsersFile() throws IOException {
    assumeTrue(
        Files.getAttribute(directory, "unix:uid").equals(0),
        "SKIPPED: only root can give files away");
    Path theirs = setMode("rw-r--r--", Files.createFile(directory.resolve("notes")));
    Files.setAttribute(theirs, "unix:uid", 65534);

    OwnFiles.close(directory);

    assertThat(mode(directory)).isEqualTo("rwxrwxrwx");
    assertThat(mode(theirs)).isEqualTo("rw-r--r--");
  }

  @Test
  void createsFilesAndDirectoriesWithOwnerOnlyPermissions() throws IOException {
    Path made = temporary.resolve("x/y");
    OwnFiles.makeDirectory(made);
    OwnFiles.makeDirectory(made);
    OwnFiles.write(made.resolve("f"), "first, and long");
    OwnFiles.write(made.resolve("f"), "second");

    assertThat(made.resolve("f")).hasContent("second");
    assertThat(mode(made.resolve("f"))).isEqualTo("rw-------");
    assertThat(mode(made)).isEqualTo("rwx------");
    assertThat(mode(made.getParent())).as("of others too").startsWith("rwx").doesNotEndWith("w-");
  }
}
