package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.log.file.AtomicFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileSetStateFileTest {
  @TempDir Path directory;

  @Test
  void ignoresADamagedFileButReadsOneThatAnOlderReleaseReplaced() throws Exception {
    assumeTrue(Files.getFileStore(directory).supportsFileAttributeView("user"));
    Path file = directory.resolve("certs.set");
    new FileSetStateFile(file).saveLastReloadedVersion(4);
    assertThat(new FileSetStateFile(file).lastReloadedVersion()).isEqualTo(4);

    Files.writeString(file, Files.readString(file).replace("=4", "=5"));
    assertThat(new FileSetStateFile(file).lastReloadedVersion()).isZero();

    AtomicFile.replace(
        file, directory.resolve("next"), Files.readAllBytes(file), AtomicFile.FsyncMode.NONE);
    assertThat(new FileSetStateFile(file).lastReloadedVersion()).isEqualTo(5);
  }
}
