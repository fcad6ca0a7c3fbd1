package io.ssyncd.log.file;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.file.AtomicFile.FsyncMode;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AtomicFileTest {
  private static final byte[] NEW = "new".getBytes(UTF_8);

  @TempDir Path directory;
  private Path file;
  private Path temporary;

  @BeforeEach
  void createOldFile() throws IOException {
    file = Files.writeString(directory.resolve("state"), "old");
    temporary = directory.resolve("state.new");
  }

  private String mode() throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(file));
  }

  @Test
  void replacedFileIsAccessibleOnlyToOwnerInEveryFsyncMode() throws IOException {
    for (FsyncMode sync : FsyncMode.values()) {
      AtomicFile.replace(file, temporary, sync.name().getBytes(UTF_8), sync);
      assertThat(file).hasContent(sync.name());
      assertThat(mode()).isEqualTo("rw-------");
      assertThat(temporary).doesNotExist();
    }
  }

  @Test
  void truncatesALeftoverTemporaryFile() throws IOException {
    Files.writeString(temporary, "a longer leftover");
    AtomicFile.replace(file, temporary, NEW, FsyncMode.NONE);
    assertThat(file).hasContent("new");
  }

  @Test
  void keepsTheOldFileAfterAFailureBeforeTheRename() {
    AtomicFile.BeforeRenameHook crash =
        () -> {
          throw new IOException("crash");
        };
    assertThatThrownBy(() -> AtomicFile.replace(file, temporary, NEW, FsyncMode.NONE, crash))
        .hasMessage("crash");
    assertThat(file).hasContent("old");
    assertThat(temporary).hasContent("new");
  }

  @Test
  void replacesFileAndSetsPermissionsEvenIfThreadIsInterrupted() throws IOException {
    Thread.currentThread().interrupt();
    try {
      AtomicFile.replaceWithPermissions(file, temporary, NEW, "rwx------");
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
    assertThat(file).hasContent("new");
    assertThat(mode()).isEqualTo("rwx------");
  }

  @Test
  void refusesTemporaryFileThatIsASymlink() throws IOException {
    Files.createSymbolicLink(temporary, file);
    assertThatThrownBy(() -> AtomicFile.replaceWithPermissions(file, temporary, NEW, "rw-------"))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThat(file).hasContent("old");
  }
}
